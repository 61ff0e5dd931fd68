package volumes_test

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"sync"
	"testing"

	"devctl/api"
	"devctl/images"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
	"devctl/units"
)

// machine is the ID of a container with the systemd and podman of a Debian release. It has no network and no agent.
type machine string

// machineImage is the image that its podman has: a shell and Redis, for the user 7100.
const machineImage = "localhost/app:1"

// building lets a second test find the image in Docker's cache.
var building sync.Mutex

func buildMachine(t *testing.T, suite string) (image string) {
	t.Helper()
	building.Lock()
	defer building.Unlock()
	image = "localhost/devctl-test/machine:" + suite
	program.Must(t, "docker", "build", "--network=host", "--build-arg=http_proxy", "--tag="+image,
		"--build-arg=BASE="+program.Debian(t, suite), "--file=testdata/machine.Containerfile", "../../../images/node")
	return image
}

func bootMachine(t *testing.T, suite string) machine {
	t.Helper()
	if suite == images.Bookworm {
		size.Repeat(t, "the same test runs with the podman of clouds")
	}
	image := buildMachine(t, suite)
	m := machine(program.Must(t, "docker", "run", "--detach", "--network=none", "--cgroupns=private", "--tmpfs=/run", "--cap-add=SYS_ADMIN", "--cap-add=NET_ADMIN",
		"--security-opt=seccomp=unconfined", "--security-opt=apparmor=unconfined", "--security-opt=systempaths=unconfined", image))
	t.Cleanup(func() {
		if t.Failed() {
			_, _ = m.exec(context.Background(), "", []string{"journalctl", "--lines=40"}, nil, t.Output(), t.Output())
		}
		if out, err := exec.Command("docker", "rm", "--force", string(m)).CombinedOutput(); err != nil {
			t.Errorf("remove the machine: %v\n%s", err, out)
		}
	})
	poll.Until(t, "systemd", func() error {
		return exec.CommandContext(t.Context(), "docker", "exec", string(m), "systemctl", "is-active", "basic.target").Run()
	})
	m.write(t, api.PlatformEnvFile, "PODMAN_CGROUPS=disabled\n")
	m.write(t, units.Config(units.ServicesProxyName, units.HostsFile), "")
	// A unit that fails then fails the test at once.
	m.write(t, "/etc/systemd/system/app-.service.d/test.conf", "[Service]\nRestart=no\n")
	m.replace(t)
	return m
}

// exec runs a command, and returns its exit code.
func (m machine) exec(ctx context.Context, _ string, argv []string, in io.Reader, out, errs io.Writer) (int, error) {
	cmd := exec.CommandContext(ctx, "docker", append([]string{"exec", "--interactive", string(m)}, argv...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = in, out, errs
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode(), nil
	}
	return 0, err
}

func (m machine) sh(t *testing.T, script string, args ...string) string {
	t.Helper()
	return program.Must(t, "docker", append([]string{"exec", string(m), "sh", "-ec", script, "sh"}, args...)...)
}

func (m machine) write(t *testing.T, file, text string) {
	t.Helper()
	m.sh(t, `mkdir -p "${1%/*}"; printf %s "$2" >"$1"`, file, text)
}

// start installs a unit with empty files, and starts it.
func (m machine) start(t *testing.T, unit units.Unit) {
	t.Helper()
	m.write(t, "/etc/systemd/system/"+unit.Name, unit.Text)
	m.sh(t, `mkdir -p "$2"; cd "$2"; unit=$1; shift 2; truncate -s 0 "$@"; systemctl daemon-reload; systemctl restart "$unit"`,
		unit.Name, units.Config(unit.Name), units.EnvironmentFile, units.FirewallFile, units.EndedFile)
}

// replace leaves podman as it is on a new machine with the old disk: it knows no volume.
func (m machine) replace(t *testing.T) {
	t.Helper()
	m.sh(t, `systemctl stop 'app-*.service'; rm -rf /var/lib/containers/storage; podman import --change USER=7100:7100 /image.tar "$1"`, machineImage)
}
