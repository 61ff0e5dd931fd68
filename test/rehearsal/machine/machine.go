// Package machine boots cloud machines from their user data, as containers with Debian 13, Ignition, systemd, podman and sshd.
// It also has servers with plain Debian.
package machine

import (
	"embed"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"devctl/internal/clouds/metadata"
	"devctl/test/program"
	"devctl/test/rehearsal/network"
)

// Image is the image that Build creates.
const Image = "localhost/devctl-test/cloud-machine:trixie"

//go:embed testdata
var sources embed.FS

// Build builds the image. It needs the host's network.
func Build(t *testing.T) {
	t.Helper()
	build(t, "testdata", Debian13, Image)
}

func build(t *testing.T, folder, suite, tag string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, sources); err != nil {
		t.Fatal(err)
	}
	dir = filepath.Join(dir, folder)
	program.Must(t, "docker", "build", "--network=host", "--build-arg=http_proxy", "--build-arg=BASE="+program.Debian(t, suite),
		"--tag="+tag, "--file="+filepath.Join(dir, "Containerfile"), dir)
}

// Config describes a machine.
type Config struct {
	ID, Name  string
	UserData  []byte
	Addresses []string         // such as 10.0.0.5/20; the first is the source of packets to other networks
	Disks     map[string]*Disk // by the path of their device
}

// Machine is a machine that has started.
type Machine struct {
	Config
	Link      string      // the router's interface to it
	Container string      // Docker's name for it
	Stopped   atomic.Bool // by Shutdown or Kill
}

// Variables are the environment of all programs on a machine.
const Variables = metadata.KeyURL + "=http://" + network.Metadata + " AWS_EC2_METADATA_SERVICE_ENDPOINT=http://" + network.Metadata +
	" PODMAN_IGNORE_CGROUPSV1_WARNING=1"

// label has the ID of the process that started a container.
const label = "devctl.rehearsal"

// Boot starts a machine. It does not wait for Ignition.
func Boot(n *network.Network, c Config) (*Machine, error) {
	owner := strconv.Itoa(os.Getpid())
	m := &Machine{Config: c, Link: network.Link(c.ID), Container: "devctl-rehearsal-" + owner + "-" + c.Name + "-" + c.ID}
	_, err := program.Output("docker", slices.Concat([]string{"run", "--detach"}, m.flags(n), []string{
		fmt.Sprintf("--device-cgroup-rule=b %d:* rwm", loopMajor),
		"--tmpfs=/var/lib/containers:exec,suid,dev", // Docker would take minutes to delete the volumes of all machines
		"--env=VARIABLES=" + Variables, Image,
	})...)
	if err != nil {
		return nil, err
	}
	return m, m.equip(n)
}

// flags returns what Docker needs for a container with systemd and podman.
func (m *Machine) flags(n *network.Network) []string {
	return []string{
		"--name=" + m.Container, "--hostname=" + m.Name, fmt.Sprintf("--label=%s=%d", label, os.Getpid()),
		"--network=none", "--cgroupns=private", "--tmpfs=/run:exec,mode=755", "--tmpfs=/tmp",
		"--cap-add=SYS_ADMIN", "--cap-add=NET_ADMIN", "--cap-add=NET_BROADCAST", "--cap-add=SYS_PTRACE",
		"--cap-add=SYS_NICE", "--cap-add=DAC_READ_SEARCH", "--security-opt=seccomp=unconfined",
		"--security-opt=apparmor=unconfined", "--security-opt=systempaths=unconfined",
		"--env=DNS=" + network.Gateway, "--env=CA=" + n.CA,
	}
}

// equip gives a new container its network, the disks of its Config, and then the user data, for which it waits.
func (m *Machine) equip(n *network.Network) error {
	if err := m.connect(n); err != nil {
		return err
	}
	for device, disk := range m.Disks {
		if err := m.Attach(disk, device); err != nil {
			return err
		}
	}
	const script = "cat >/run/part; mv /run/part /run/user-data"
	_, err := program.Feed(string(m.UserData), "docker", "exec", "--interactive", m.Container, "sh", "-ec", script)
	return err
}

// FinishReboot starts a machine whose container has ended because it reboots. It fails while the machine still runs.
func (m *Machine) FinishReboot(n *network.Network) error {
	state, err := program.Output("docker", "inspect", "--format={{.State.Status}}", m.Container)
	if state != "exited" {
		return errors.Join(fmt.Errorf("the state of %s is %q", m.Name, state), err)
	}
	_, _ = program.Output("ip", "link", "delete", m.Link) // the kernel may have done so
	if _, err := program.Output("docker", "start", m.Container); err != nil {
		return err
	}
	return m.equip(n)
}

// connect gives the machine its only interface. All packets pass the router, also those for neighbours.
func (m *Machine) connect(n *network.Network) error {
	pid, err := program.Output("docker", "inspect", "--format={{.State.Pid}}", m.Container)
	if err != nil {
		return err
	}
	if _, err := program.Output("ip", "link", "add", m.Link, "type", "veth", "peer", "name", "eth0", "netns", pid); err != nil {
		return err
	}
	const route = "route replace %s via " + network.Gateway + " dev eth0 onlink src %s\n"
	commands := "link set eth0 up\nroute add unreachable 169.254.0.0/16\n"
	for i, address := range m.Addresses {
		own, err := netip.ParsePrefix(address)
		if err != nil {
			return err
		}
		commands += fmt.Sprintf("address add %s dev eth0 noprefixroute\n"+route, own, own.Masked(), own.Addr())
		if i == 0 {
			commands += fmt.Sprintf(route, "default", own.Addr())
		}
	}
	if err := n.Route(m.Link, m.Addresses...); err != nil {
		return err
	}
	_, err = program.Feed(commands, "nsenter", "--net", "--target", pid, "ip", "-batch", "-")
	return err
}

// Sh runs a script as root, and returns what it prints.
func (m *Machine) Sh(script string) (string, error) {
	return program.Output("docker", "exec", m.Container, "sh", "-ec", script)
}

// Shutdown stops the machine's units, and then the machine. Like a cloud, it does not wait for ever.
func (m *Machine) Shutdown() error {
	defer m.Stopped.Store(true)
	_, err := program.Output("docker", "stop", "-t", "180", m.Container)
	return err
}

// Kill is a loss of power, after which the machine stays off.
func (m *Machine) Kill() error {
	defer m.Stopped.Store(true)
	return m.Crash()
}

// Crash is a loss of power until FinishReboot. The link goes first, so that no peer learns that its connections have ended.
func (m *Machine) Crash() error {
	_, _ = program.Output("ip", "link", "delete", m.Link) // a machine that has stopped has none
	_, err := program.Output("docker", "stop", "-t", "0", m.Container)
	return err
}

// Log returns the end of the machine's journal, or of its console if it has none.
func (m *Machine) Log() string {
	log, err := m.Sh("systemctl --failed --no-legend; journalctl --no-hostname --lines=60")
	if err != nil {
		log, _ = program.Output("sh", "-c", `docker logs --tail=10 "$0" 2>&1 | cut -c -400`, m.Container)
	}
	return log
}

// RemoveAll removes the machines that a process has started.
func RemoveAll(t *testing.T, pid int) {
	t.Helper()
	if all := program.Must(t, "docker", "ps", "--all", "--quiet", fmt.Sprintf("--filter=label=%s=%d", label, pid)); all != "" {
		program.Must(t, "docker", append([]string{"rm", "--force"}, strings.Fields(all)...)...)
	}
}
