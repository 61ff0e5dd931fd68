package install

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/ignition"
	"devctl/internal/base/lists"
	"devctl/test/program"
	"devctl/test/size"
	"devctl/units"
)

// release has the parts of a config that change between updates.
type release struct{ daemon, etcd, ca string }

var first = release{"aaaa", "localhost/devctl/etcd:1", "CA 100%\n"}

func (r release) config(t *testing.T, snippets ...ignition.Snippet) []byte {
	t.Helper()
	node := api.Identity{Stack: "prod", Name: "main-1", Role: api.RoleMain, Zone: "a", Address: "10.213.0.11"}
	role, err := ignition.Role(ignition.RoleConfig{
		Stack: "prod", Role: api.RoleMain, Works: true, Platform: api.PlatformServers, EtcdImage: r.etcd,
		Mains: []api.Peer{{Name: node.Name, Address: node.Address}}, Images: api.DepotURL, Snippets: snippets,
		Downloads: []ignition.Download{{Path: api.Daemon, Source: ignition.Source{SHA256: r.daemon}}},
	})
	must(t, err)
	keys := ignition.SecretFiles{CACert: r.ca, CAKey: "key", BootstrapCert: "a+b/c=", BootstrapKey: "d"}
	secrets, err := ignition.Secrets(api.RoleMain, keys)
	must(t, err)
	config, err := ignition.Machine(role.Ignition, secrets.Ignition, node, ignition.EtcdJoin)
	must(t, err)
	return config
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newMachine returns a folder without systemd, and the units that it was asked to stop.
func newMachine(t *testing.T) (m Machine, stopped *[]string) {
	stopped = new([]string)
	return Machine{Root: t.TempDir(), Run: func(_ context.Context, argv ...string) error {
		if argv[1] == "stop" {
			*stopped = append(*stopped, argv[2:]...)
		}
		return nil
	}}, stopped
}

func TestUpdateRestartsWhatChanged(t *testing.T) {
	t.Parallel()
	const setup, image = "devctl-setup.service", "devctl-image-etcd.service"
	daemons := []string{setup, "devctl-network.service", units.EtcdGateName, units.ControllerName, units.AgentName}
	for name, test := range map[string]struct {
		next release
		want []string
	}{
		"nothing": {first, nil},
		"daemon":  {release{"bbbb", first.etcd, first.ca}, daemons},
		"etcd":    {release{first.daemon, "localhost/devctl/etcd:2", first.ca}, append(daemons, image, units.EtcdName)},
		"CA":      {release{first.daemon, first.etcd, "other"}, append(daemons, units.EtcdName)},
	} {
		t.Run(name, func(t *testing.T) {
			m, stopped := newMachine(t)
			must(t, m.Install(t.Context(), Node, first.config(t)))
			*stopped = nil
			killed := Machine{Root: m.Root, Run: func(context.Context, ...string) error { return errors.New("killed") }}
			if killed.Install(t.Context(), Node, test.next.config(t)) == nil {
				t.Fatal("the first attempt has not failed")
			}
			must(t, m.Install(t.Context(), Node, test.next.config(t)))
			if diff := cmp.Diff(lists.Union(test.want), lists.Union(*stopped)); diff != "" {
				t.Errorf("restarted units (-want +got):\n%s", diff)
			}
		})
	}
}

func TestUpdateOutlastsACrashingService(t *testing.T) {
	t.Parallel()
	for cancelled, wantError := range map[int]bool{1: false, stopAttempts: true} {
		m, _ := newMachine(t)
		must(t, m.Install(t.Context(), Node, first.config(t)))
		left := cancelled
		m.Run = func(_ context.Context, argv ...string) error {
			if argv[1] != "stop" || left == 0 {
				return nil
			}
			left--
			return errors.New("job for devctl-setup.service canceled")
		}
		err := m.Install(t.Context(), Node, release{"bbbb", first.etcd, first.ca}.config(t))
		if (err != nil) != wantError {
			t.Errorf("after %d cancelled stops, the error is %v", cancelled, err)
		}
	}
}

// 0.4.0 had no units.Runtime, so its containers cannot send signals where crun has a profile.
func TestNewRuntimeRestartsConfinedContainers(t *testing.T) {
	t.Parallel()
	const confined, plain = "app-web-1.service", "app-wiki-1.service"
	for profile, want := range map[string][]string{crunProfile: {confined, units.EtcdName}, "/etc/other": nil} {
		var restarted []string
		m := Machine{Root: t.TempDir(), Run: func(_ context.Context, argv ...string) error {
			if argv[1] == "stop" || argv[1] == "try-restart" {
				restarted = append(restarted, lists.Without(argv[2:], []string{"--no-block"})...)
			}
			return nil
		}}
		must(t, m.Install(t.Context(), Node, first.config(t)))
		must(t, m.remove(units.RuntimeFile))
		m.add(t, profile, "")
		m.add(t, units.DeployedFile, `{"`+confined+`": {}, "`+plain+`": {}}`)
		m.add(t, unitFile(confined), "ExecStart=podman run "+units.NoNewPrivileges)
		m.add(t, unitFile(plain), "ExecStart=podman run")
		restarted = nil
		must(t, m.Install(t.Context(), Node, first.config(t)))
		if diff := cmp.Diff(want, lists.Union(restarted)); diff != "" {
			t.Errorf("restarted units with %s (-want +got):\n%s", profile, diff)
		}
	}
}

// add writes a file of the machine.
func (m Machine) add(t *testing.T, name, text string) {
	must(t, os.MkdirAll(filepath.Dir(m.path(name)), 0o755))
	must(t, os.WriteFile(m.path(name), []byte(text), 0o644))
}

func TestBadConfigsChangeNothing(t *testing.T) {
	t.Parallel()
	for _, config := range []string{
		"", "{}", string(first.config(t)[:500]), `{"passwd": {}}`,
		`{"ignition": {"config": {"merge": [{"source": "s3://bucket/key"}]}}}`,
	} {
		m, _ := newMachine(t)
		err := m.Install(t.Context(), Node, []byte(config))
		if written, _ := os.ReadDir(m.Root); err == nil || len(written) > 0 {
			t.Errorf("%.40q: error %v, files %v", config, err, written)
		}
	}
}

func TestUninstallLeavesOtherFiles(t *testing.T) {
	t.Parallel()
	m, stopped := newMachine(t)
	own := []string{unitFile("own.service"), "/var/lib/own", "/root/.ssh/authorized_keys", "/etc/apt/apt.conf.d/own"}
	for _, name := range own {
		m.add(t, name, "")
	}
	list := func() []string { return lists.Union(strings.Fields(program.Must(t, "find", m.Root))) }
	before := list()
	must(t, m.Install(t.Context(), Node, first.config(t)))
	m.add(t, units.DeployedFile, `{"app-web-1.service": {"hash": "1"}}`)
	m.add(t, unitFile("app-web-1.service"), "")
	m.add(t, units.VolumeFolder("files")+"/one", "")
	m.add(t, units.UpdateWindowFile, "")
	m.Output = podmanWith(first.etcd+" "+unnamedImage, "")
	for range 2 {
		must(t, m.Uninstall(t.Context(), t.Output()))
	}
	if diff := cmp.Diff(before, list()); diff != "" {
		t.Errorf("files (-before +after):\n%s", diff)
	}
	if !slices.Contains(*stopped, "app-web-1.service") {
		t.Error("the service was not stopped")
	}
}

// podmanWith returns a Machine.Output that lists these names.
func podmanWith(images, containers string) func(context.Context, ...string) (string, error) {
	return func(_ context.Context, argv ...string) (string, error) {
		return map[string]string{"images": images, "ps": containers}[argv[1]], nil
	}
}

func TestUninstallLeavesOtherContainers(t *testing.T) {
	t.Parallel()
	const own = "localhost/devctl/etcd:1 localhost/devctl-services/web:1"
	for image, container := range map[string]string{"localhost/wiki:1": "", unnamedImage: "wiki"} {
		var commands []string
		m := Machine{Root: t.TempDir(), Output: podmanWith(own+" "+image, container)}
		m.Run = func(_ context.Context, argv ...string) error {
			if argv[0] != "systemctl" {
				commands = append(commands, strings.Join(argv[1:], " "))
			}
			return nil
		}
		must(t, m.Install(t.Context(), Node, first.config(t)))
		kept := append([]string{units.VolumeFolder("pages")}, podmanDatabases...)
		for _, name := range kept {
			must(t, os.MkdirAll(m.path(name), 0o755))
		}
		var said strings.Builder
		must(t, m.Uninstall(t.Context(), &said))
		if diff := cmp.Diff([]string{"-ec " + disconnect, "rmi --force --ignore " + own}, commands); diff != "" {
			t.Errorf("commands (-want +got):\n%s", diff)
		}
		if gone := slices.DeleteFunc(kept, m.exists); len(gone) > 0 || !strings.Contains(said.String(), "wiki") {
			t.Errorf("it has deleted %q, and says %q", gone, said.String())
		}
	}
}

const ignitionImage = `
RUN apt-get update && apt-get install --yes --no-install-recommends ignition && ln -s /bin/true /usr/sbin/setfiles \
 && mkdir -p /out/etc/selinux && echo SELINUXTYPE=targeted >/out/etc/selinux/config
`

// Ignition enables units with a preset file.
const runIgnition = `cat >/config
for stage in fetch files; do
	IGNITION_CONFIG_FILE=/config /usr/lib/dracut/modules.d/30ignition/ignition \
		-platform file -stage $stage -root /out -log-to-stdout >&2
done
cd /out
sed 's/^enable //' etc/systemd/system-preset/* | sort
rm -rf etc/selinux etc/systemd/system-preset etc/.ignition-result.json
`

const describe = `{ find . -mindepth 1 -printf '%p %m %l\n'; find . -type f -exec sha256sum {} +; } | LC_ALL=C sort`

func TestSameAsIgnition(t *testing.T) {
	size.Long(t, "it builds an image with Ignition")
	t.Parallel()
	const image = "localhost/devctl-test/ignition"
	_, err := program.Feed("FROM "+program.Debian(t, "bookworm")+ignitionImage,
		"docker", "build", "--network=host", "--build-arg=http_proxy", "-t", image, "-")
	must(t, err)
	config := withSnippet(t, maskingSnippet)
	want, err := program.Feed(string(config), "docker", "run", "--rm", "-i", "--network=none", image, "sh", "-ec", runIgnition+describe)
	must(t, err)

	var enabled []string
	m := Machine{Root: t.TempDir(), Run: func(_ context.Context, argv ...string) error {
		if argv[1] == "enable" {
			enabled = lists.Union(enabled, argv[3:])
		}
		return nil
	}}
	m.Output = (&debian{Machine: m}).show
	must(t, m.Install(t.Context(), Node, config))
	must(t, m.remove(Dir))
	got := strings.Join(enabled, "\n") + "\n" + program.Must(t, "sh", "-ec", `cd "$0"; `+describe, m.Root)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-Ignition +devctld):\n%s", diff)
	}
}
