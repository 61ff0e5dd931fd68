package monitoring

import (
	"fmt"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/observability/alarms"
	"devctl/units"
)

const (
	uid                = 7300 // as in the Containerfile
	alertmanagerMemory = 192 << 20

	authorityFile = api.PKIDir + "/ca.crt"
	// These are in the folder of each unit.
	certificateFile = "monitoring.pem"
	configFile      = "config.yml"
	webFile         = "web.yml"
)

// host is a worker that runs the programs.
type host struct {
	api.Identity
	d   api.Target
	all []api.Identity // including this one
}

// server is what differs between the two programs.
type server struct {
	unit, service, entrypoint  string
	description, documentation string
	reason, hostname           string
	memory, disk               int64
	args                       []string
	files                      []File
	mend                       string // a shell command that runs after each stop
}

func (h host) prometheus() kind.Unit {
	const unit = api.PrometheusUnit
	disk := kind.Value[int64](h.d.Deployment, diskSetting)
	return h.run(server{
		unit: unit, service: servicePrometheus, entrypoint: "prometheus",
		memory:      kind.Value[int64](h.d.Deployment, memorySetting),
		disk:        disk,
		description: "Prometheus", documentation: "https://prometheus.io/docs/prometheus/2.53/", reason: "keeps the stack's metrics",
		hostname: "localhost", // it decides the moments of the scrapes, and both servers must agree on when an alarm ends
		args: []string{
			"--storage.tsdb.path=" + units.Data(unit),
			fmt.Sprintf("--storage.tsdb.retention.time=%dd", kind.Value[int](h.d.Deployment, daysSetting)),
			fmt.Sprintf("--storage.tsdb.retention.size=%dB", disk/4*3), // the rest is for the file system, and for merges
			// It only deletes whole blocks, and merging them takes their space twice.
			"--storage.tsdb.max-block-duration=6h",
			// A viewer's queries must leave enough memory for the alarms.
			"--query.max-samples=1000000", "--query.max-concurrency=8", "--query.timeout=" + queryTimeout.String(),
			// An Alertmanager that restarts has forgotten the alarms.
			"--rules.alert.resend-delay=15s",
		},
		files: []File{{configFile, h.prometheusConfig()}, {rulesFile, alarms.Rules(h.d.Deployment)}},
		// The series that have filled its memory would do so again at each start. Alarms matter more than the last hours.
		mend: fmt.Sprintf("case $$SERVICE_RESULT/$$EXIT_STATUS in oom-kill/*|*/137) rm -rf %[1]s/wal %[1]s/chunks_head;; esac; ",
			units.Data(unit)),
	})
}

func (h host) alertmanager() kind.Unit {
	const unit, gossipFile = api.AlertmanagerUnit, "gossip.yml"
	p := server{
		unit: unit, service: serviceAlertmanager, entrypoint: "prometheus-alertmanager",
		memory: alertmanagerMemory, disk: alertmanagerDisk,
		description: "Alertmanager", documentation: "https://prometheus.io/docs/alerting/0.28/", reason: "sends the stack's alarms",
		args:  []string{"--storage.path=" + units.Data(unit), alarms.ManagerFlag},
		files: []File{{configFile, alarms.Config(h.d.Deployment)}},
	}
	if len(h.all) == 1 {
		p.args = append(p.args, "--cluster.listen-address=")
		return h.run(p)
	}
	p.files = append(p.files, File{gossipFile, render("gossip", credentialsOf(unit))})
	p.args = append(p.args,
		"--cluster.listen-address="+kind.HostPort(h.Address, gossipPort), "--cluster.advertise-address="+kind.HostPort(h.Address, gossipPort),
		"--cluster.tls-config="+units.Config(unit, gossipFile),
		"--cluster.peer-timeout=5s",                                 // how long the second one leaves an alarm to the first one
		"--cluster.probe-interval=5s", "--cluster.probe-timeout=3s", // if a busy peer counts as lost, both send
	)
	for _, peer := range h.all {
		if peer.Name != h.Name {
			p.args = append(p.args, "--cluster.peer="+kind.HostPort(peer.Address, gossipPort))
		}
	}
	return h.run(p)
}

// run returns the unit of a program.
func (h host) run(p server) kind.Unit {
	ref := h.d.Images.Ref(image)
	s := units.Container{
		Image: ref, Entrypoint: p.entrypoint, Hostname: p.hostname, EnvFile: units.Config(p.unit, units.EnvironmentFile), Grace: 20,
		Args: append([]string{
			"--config.file=" + units.Config(p.unit, configFile), "--web.config.file=" + units.Config(p.unit, webFile),
			"--web.listen-address=" + kind.HostPort(h.Address, portOf(p.unit)),
		}, p.args...),
		Reads: []string{units.Config(p.unit), authorityFile}, Writes: []string{units.Data(p.unit)},
	}.Service()
	s.Description, s.Documentation = p.description, p.documentation
	// Without its own file system, it still works until the node's disk is full.
	s.StartPre = units.Command{"-" + api.Daemon, "monitoring-disk", "%n", fmt.Sprint(p.disk)}
	s.Mend = units.Command{"/bin/sh", "-c", fmt.Sprintf("'%sumount --lazy --quiet %s'", p.mend, units.Data(p.unit))}
	s.StartPost = units.Command{api.Daemon, "await-monitoring", "%n", h.Address}
	s.StartTimeout = "15min" // Prometheus reads its last hours again
	s.Reload = units.Command{units.Podman, "kill", "--signal=HUP", "%N"}
	s.LimitMemory(p.memory)
	a := api.Assignment{
		Node: h.Name, Unit: p.unit, Text: s.Unit(p.unit).Text, Service: p.service, Reloads: true,
		Dirs: []api.File{{Path: units.Data(p.unit), Mode: 0o700, UID: uid, GID: uid}},
	}
	for _, f := range append(p.files,
		File{webFile, render("web", credentialsOf(p.unit))},
		File{certificateFile, "${secret:" + certificateSecret + "}"},
		File{units.EnvironmentFile, fmt.Sprintf("GOMAXPROCS=1\nGOMEMLIMIT=%d\n", p.memory/4*3)},
	) {
		a.Files = append(a.Files, api.File{Path: units.Config(p.unit, f.Name), Mode: 0o400, UID: uid, GID: uid, Content: f.Content})
	}
	return kind.Unit{Assignment: a, Image: ref, Reason: p.reason}
}

func portOf(unit string) int {
	if unit == api.PrometheusUnit {
		return api.PrometheusPort
	}
	return api.AlertmanagerPort
}
