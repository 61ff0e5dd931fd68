package units_test

import (
	"bytes"
	"flag"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coreos/go-systemd/v22/unit"
	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/proxy/keepalived"
	"devctl/internal/redis/cluster"
	"devctl/internal/redis/sentinel"
	. "devctl/units"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// rendered returns all units by the path of their golden file.
func rendered() map[string]Unit {
	const folder = "s3://devctl-aws-example-com/images"
	all := map[string]Unit{}
	add := func(folder string, units ...Unit) {
		for _, u := range units {
			all[filepath.Join(folder, u.Name)] = u
		}
	}
	for _, role := range api.Roles() {
		local := NodeArgs{EtcdImage: "localhost/devctl/etcd:0123456789ab"}
		add(string(role), Node(role, local)...)
		cloud := local
		cloud.Platform = facts.AWS
		cloud.Images = folder
		add(filepath.Join("cloud", string(role)), Node(role, cloud)...)
	}
	add("services",
		cluster.MemberUnit(1, "localhost/devctl/redis:0123456789ab"),
		haproxy.Unit("localhost/devctl/haproxy:0123456789ab"),
		keepalived.Unit("localhost/devctl/keepalived:0123456789ab"),
		sentinel.SentinelUnit("localhost/devctl/redis:0123456789ab"),
		sentinel.ServerUnit(api.Service{
			Name: "cache_redis", Image: "localhost/devctl/redis:0123456789ab", StopGrace: 10, Instances: 3, Memory: 1 << 27,
			Files: []api.File{{Path: "/etc/server.conf"}}, Volumes: []api.Volume{{Name: "cache_redis-2", Target: "/var/lib/redis"}},
		}, 2),
		Endpoint("haproxy.service"),
		Relay(),
		haproxy.ServicesUnit("localhost/devctl/haproxy:0123456789ab", ""),
		haproxy.DatabaseUnit("localhost/devctl/haproxy:0123456789ab", ""),
		Run(api.Service{
			Name: "clean", Image: "localhost/devctl-services/clean:0123456789ab", StopGrace: 10, Command: []string{"tidy", "--all of it"},
			Memory: 1 << 20, Trigger: &api.Trigger{Schedule: "0 3 * * *", Timeout: 600, Attempts: 3},
		}, 17, false),
		Instance(api.Service{Name: "clock", Image: "localhost/devctl-services/clock:0123456789ab", StopGrace: 10, Singleton: true}, "198.18.0.21", api.Instance{Number: 1}),
		Instance(api.Service{Name: "worker", Image: "localhost/devctl-services/worker:0123456789ab", StopGrace: 10, Egress: []string{},
			Health: &api.HealthCheck{Command: []string{"/check"}, Interval: time.Minute, Timeout: time.Second, Retries: 1}}, "198.18.0.21", api.Instance{Number: 2}),
		Instance(api.Service{Name: "api", Image: "localhost/devctl-services/api:0123456789ab", StopGrace: 30, Ports: []api.ServicePort{{Target: 80, HTTP: true}, {Target: 81}}},
			"198.18.0.21", api.Instance{Number: 1, Ports: map[int]int{80: 20006, 81: 20007}}),
		Instance(api.Service{Name: "shop", Image: "localhost/devctl-services/shop:0123456789ab", StopGrace: 10, Check: &api.URLCheck{Port: 80, Path: "/health?a=%20&b"}},
			"198.18.0.21", api.Instance{Number: 1, Ports: map[int]int{80: 20004}, ReadyPorts: map[int]int{80: 20005}}),
		Instance(api.Service{
			Name: "web", Image: "localhost/devctl-services/web:0123456789ab", Entrypoint: []string{"/bin/sh", "-c"},
			Command: []string{`echo "100% of $HOME"; exec server`, ""}, User: "1000:1000", WorkingDir: "/srv/my site",
			Labels: map[string]string{"team": "shop", "com.example.owner": "you"}, Init: true, ReadOnly: true,
			Tmpfs: []string{"/tmp:size=16m"}, ShmSize: 1 << 26, Ulimits: []string{"nofile=1024:2048"}, StopSignal: "SIGINT", StopGrace: 30,
			Ports: []api.ServicePort{{Target: 8080, Published: 80}, {Target: 8443}},
			Health: &api.HealthCheck{
				Command: []string{"wget", "-qO-", "http://127.0.0.1:8080/healthz"}, Interval: 5 * time.Second, Timeout: 1500 * time.Millisecond,
				Retries: 3, StartPeriod: time.Minute,
			},
		}, "198.18.0.21", api.Instance{Number: 1, Ports: map[int]int{8080: 20000, 8443: 20001}, ReadyPorts: map[int]int{8080: 20002, 8443: 20003}}),
	)
	add("services", Discard("cache_redis", "app-cache_redis-1.service", ""))
	add(filepath.Join("cloud", "services"), Image("redis", "localhost/devctl/redis:0123456789ab", folder),
		Image("web-0123456789ab", "localhost/devctl-services/web:0123456789ab", ""))
	db := api.Service{Name: "db", Image: "localhost/devctl-services/db:0123456789ab", StopGrace: 10, Volumes: []api.Volume{{Name: "data", Target: "/data"}}, Disk: "vol-1",
		Health: &api.HealthCheck{Command: []string{"/check"}, Interval: time.Minute, Timeout: time.Second, Retries: 1}}
	add(filepath.Join("cloud", "services"), Disk(api.Disk{ID: "vol-1", Device: "/dev/disk/by-id/one", GiB: 20}, true), Instance(db, "198.18.0.101", api.Instance{Number: 1}))
	return all
}

func TestGolden(t *testing.T) {
	t.Parallel()
	all := rendered()
	for name, u := range all {
		file := filepath.Join("testdata", name)
		if *update {
			Write(t, file, u.Text)
		}
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatalf("read golden file: %v (go test ./units -update writes it)", err)
		}
		if diff := cmp.Diff(string(want), u.Text); diff != "" {
			t.Errorf("%s differs from its golden file (-want +got):\n%s", name, diff)
		}
	}
	err := filepath.WalkDir("testdata", func(file string, entry fs.DirEntry, err error) error {
		name, _ := filepath.Rel("testdata", file)
		if _, ok := all[name]; err == nil && !entry.IsDir() && !ok {
			t.Errorf("%s is the golden file of no unit: remove it", file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestRenderedTwiceIsTheSame(t *testing.T) {
	t.Parallel()
	if diff := cmp.Diff(rendered(), rendered()); diff != "" {
		t.Errorf("two renderings differ:\n%s", diff)
	}
}

// TestVerify checks the units with systemd. It only warns about unknown keys, so any output is an error.
func TestVerify(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Fatalf("%v: apt-get install systemd", err)
	}
	for name, u := range rendered() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if out := verify(t, u); out != "" {
				t.Errorf("systemd-analyze verify %s:\n%s", name, out)
			}
		})
	}
}

// TestVerifyFindsMistakes checks that verify finds errors in its temporary root.
func TestVerifyFindsMistakes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ old, new, want string }{
		"unknown key":     {"KillMode=", "KillModus=", "Unknown key 'KillModus' in section [Service]"},
		"bad value":       {"Restart=always", "Restart=sometimes", "Failed to parse service restart specifier"},
		"missing program": {Podman, "/usr/bin/podmann", "Command /usr/bin/podmann is not executable"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := haproxy.Unit("localhost/devctl/haproxy:0123456789ab")
			u.Text = strings.ReplaceAll(u.Text, c.old, c.new)
			if out := verify(t, u); !strings.Contains(out, c.want) {
				t.Errorf("verify says %q, want %q in it", out, c.want)
			}
		})
	}
}

// verify returns the messages of systemd-analyze about the unit, on a machine with all programs of a node.
func verify(t *testing.T, u Unit) string {
	t.Helper()
	root := t.TempDir()
	for _, program := range []string{Podman, NFT, api.Daemon, "/bin/sh"} {
		file := filepath.Join(root, program)
		Write(t, file, "#!/bin/sh\n")
		if err := os.Chmod(file, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	// All units depend on systemd's own targets.
	const own = "/usr/lib/systemd/system"
	if err := os.CopyFS(filepath.Join(root, own), os.DirFS(own)); err != nil {
		t.Fatalf("copy systemd's units: %v", err)
	}
	Write(t, filepath.Join(root, "etc/systemd/system", u.Name), u.Text)

	cmd := exec.Command("systemd-analyze", "verify", "--man=no", "--root="+root, u.Name)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil && out.Len() == 0 {
		t.Fatalf("systemd-analyze verify %s: %v", u.Name, err)
	}
	return strings.ReplaceAll(out.String(), root, "")
}

func TestEveryUnitIsDocumentedAndComesBack(t *testing.T) {
	t.Parallel()
	for name, u := range rendered() {
		keys := map[string]string{}
		options, err := unit.DeserializeOptions(strings.NewReader(u.Text))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, o := range options {
			keys[o.Section+"."+o.Name] = o.Value
		}
		for _, key := range []string{"Unit.Description", "Unit.Documentation", "Service.Restart", "Service.SyslogIdentifier"} {
			if keys[key] == "" {
				t.Errorf("%s: no %s", name, key)
			}
		}
		if boots, want := keys["Install.WantedBy"] != "", !IsRun(u.Name); boots != want {
			t.Errorf("%s: it starts at boot: %v, want %v", name, boots, want)
		}
		if keys["Unit.StartLimitIntervalSec"] != "0" && !IsRun(u.Name) {
			t.Errorf("%s: systemd would give up starting it", name)
		}
		if !strings.Contains(u.Text, "\nExecStopPost=-+"+api.Daemon+" ended %n\n") || keys["Service.RestartSec"] != "100ms" {
			t.Errorf("%s: its restarts do not come later and later, from at once", name)
		}
		if strings.Contains(keys["Service.ExecStart"], "podman run") && !strings.Contains(keys["Service.ExecStart"], "--pull=never") {
			t.Errorf("%s: its start would depend on a registry", name)
		}
	}
}

func TestRedisShards(t *testing.T) {
	t.Parallel()
	u := cluster.MemberUnit(12, "localhost/devctl/redis:x")
	if u.Name != "redis-12.service" {
		t.Errorf("Name = %q, want redis-12.service", u.Name)
	}
	for _, want := range []string{
		"--volume=/etc/devctl/services/redis-12.service:/etc/devctl/services/redis-12.service:ro ",
		"--volume=/var/lib/devctl/data/redis-12:/var/lib/devctl/data/redis-12 ",
		"localhost/devctl/redis:x /etc/devctl/services/redis-12.service/redis.conf ",
		"\nEnvironment=DEVCTL_SHARD=12\n",
		"\nExecStop=-" + api.Daemon + " yield\nExecStop=/usr/bin/podman stop ",
	} {
		if !strings.Contains(u.Text, want) {
			t.Errorf("no %q in:\n%s", want, u.Text)
		}
	}
}

func TestOnceNeedsItsDisk(t *testing.T) {
	t.Parallel()
	argv := Once(api.Service{Name: "db", Disk: "vol-missing"}, "app-db-1.service", 1, false, nil)
	if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err == nil || string(out) != "disk vol-missing with the volumes is not mounted\n" {
		t.Errorf("it prints %q: %v", out, err)
	}
}
