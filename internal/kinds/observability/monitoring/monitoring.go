// Package monitoring runs Prometheus and Alertmanager on two workers. Package alarms says what they look for, and whom they tell.
package monitoring

import (
	"embed"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

const (
	daysSetting   = api.SettingMonitoring + ".days"
	diskSetting   = api.SettingMonitoring + ".disk"
	memorySetting = api.SettingMonitoring + ".memory"

	servicePrometheus   = "devctl/prometheus"
	serviceAlertmanager = "devctl/alertmanager"

	image = "monitoring"
	// gossipPort is where the Alertmanagers agree on what they have sent.
	gossipPort = api.AlertmanagerPort + 1
)

//go:embed monitoring
var sources embed.FS

// Kind is both programs.
var Kind = kind.Kind{
	Units:  place,
	Keeper: newKeeper,
	Spec: kind.Spec{
		Settings: []kind.Setting{
			{Key: api.SettingMonitoring, Want: "a mapping, for example {}",
				Doc: "Runs Prometheus and Alertmanager on two workers, for charts and alarms. `{}` turns it on."},
			{Key: daysSetting, Default: 15, Min: 1, Max: 400, Want: "a number of days from 1 to 400",
				Doc: "Days after which Prometheus deletes samples. Default: 15."},
			{Key: diskSetting, Default: kind.Bytes(1 << 30), Min: 256 << 20, Want: "a size of at least 256MiB",
				Doc: "Disk space that each Prometheus reserves. It deletes its oldest samples when three quarters are used. Default: 1GiB."},
			{Key: memorySetting, Default: kind.Bytes(512 << 20), Min: 256 << 20, Want: "a size of at least 256MiB",
				Doc: "Memory limit of each Prometheus. Default: 512MiB."},
		},
		Images: wantedImages,
		Ports:  ports,
	},
	Rollout: kind.Rollout{Independent: isService},
	Access:  kind.Access{Rights: rights},
	Health:  kind.Health{Status: status},
	Agent:   kind.Agent{Probe: probe},
	Commands: []kind.Command{
		{Use: "await-monitoring UNIT ADDRESS", Help: "wait until Prometheus or Alertmanager is ready (workers)", Run: await},
		{Use: "monitoring-disk UNIT BYTES", Help: "mount the file system of Prometheus or Alertmanager (workers)", Run: provideDisk},
	},
}

func on(d api.Deployment) bool { return kind.Value[bool](d, api.SettingMonitoring) }

func wantedImages(d api.Deployment) []kind.Image {
	if !on(d) {
		return nil
	}
	return []kind.Image{{Name: image, Role: api.RoleWorker, Sources: sources}}
}

func ports(d api.Deployment) []kind.Port {
	if !on(d) {
		return nil
	}
	own := kind.Open("monitoring", api.RoleWorker, api.PrometheusPort, gossipPort, api.RoleMain, api.RoleWorker)
	out := []kind.Port{own.Of("the monitoring (" + api.SettingMonitoring + ")")}
	for _, role := range api.Roles() {
		out = append(out, kind.Open("metrics", role, api.AgentPort, api.AgentPort, api.RoleWorker))
	}
	return out
}

// rights gives the certificate only to the workers that run the programs.
func rights(_ api.Role, assigned []api.Assignment) []kind.Right {
	if !slices.ContainsFunc(assigned, ours) {
		return nil
	}
	return kind.ReadSecrets(certificateSecret)
}

// IsUnit reports whether a unit runs one of the programs.
func IsUnit(name string) bool { return name == api.PrometheusUnit || name == api.AlertmanagerUnit }

func ours(a api.Assignment) bool { return IsUnit(a.Unit) }

func isService(name string) bool { return name == servicePrometheus || name == serviceAlertmanager }

func status(v kind.View) kind.Status {
	if !on(v.Deployment) {
		return kind.Status{}
	}
	var nodes []string
	ready := map[string]int{} // by unit
	for _, a := range v.Assignments {
		if !ours(a) {
			continue
		}
		n, _ := v.Node(a.Node)
		ready[a.Unit] += kind.Bit(slices.ContainsFunc(n.Units, func(u api.UnitStatus) bool { return u.Name == a.Unit && u.Ready() }))
		nodes = slices.Compact(append(nodes, a.Node))
	}
	text := "waits for a worker"
	if len(nodes) > 0 {
		text = fmt.Sprintf("Prometheus %d/%d, Alertmanager %d/%[2]d, on %[4]s",
			ready[api.PrometheusUnit], len(nodes), ready[api.AlertmanagerUnit], strings.Join(nodes, ", "))
	}
	return kind.Status{Rows: []api.KindStatus{{Name: "metrics", Text: text}}, Conditions: crowded(v, nodes)}
}

// crowded warns about hosts on which the programs may leave little for services. Their limits are far above their usual needs, so
// the placement of services does not count them.
func crowded(v kind.View, hosts []string) (out api.Conditions) {
	limit := kind.Value[uint64](v.Deployment, memorySetting) + alertmanagerMemory
	for _, name := range hosts {
		if n, live := v.Node(name); live && limit > n.Memory/2 {
			c := api.CodeNodeTooSmall.Of(name, "the monitoring may take %d of the %d MiB of %s", limit>>20, n.Memory>>20, name)
			out = append(out, c.WithNext("lower %s, or use larger workers", memorySetting))
		}
	}
	return out
}
