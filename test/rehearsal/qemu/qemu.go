// Package qemu boots a cloud machine or a server with its own kernel and cgroup v2. It emulates the processor, so it needs no KVM
// and is slow.
//
// A cloud machine has QEMU's restricted user network: only the TCP ports that a test lists lead in or out. They bypass the machine's
// part of the cloud's firewall.
package qemu

import (
	_ "embed"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"devctl/test/program"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
)

const image = "localhost/devctl-test/virtual-machine:trixie"

//go:embed testdata/Containerfile
var containerfile string

// Machine is a virtual machine. It can boot once.
type Machine struct {
	t   *testing.T
	dir string
	cmd *exec.Cmd
}

// New unpacks the files of a machine. Its journal is shown if the test fails.
func New(t *testing.T) *Machine {
	t.Helper()
	return unpack(t, containerfile, image, "--build-arg=BASE="+machine.Image)
}

// unpack builds an image with these flags, and copies its files into a new machine.
func unpack(t *testing.T, containerfile, image string, flags ...string) *Machine {
	t.Helper()
	m := &Machine{t: t, dir: t.TempDir()}
	build := slices.Concat([]string{"build", "--network=host", "--build-arg=http_proxy", "--tag=" + image}, flags, []string{"-"})
	if _, err := program.Feed(containerfile, "docker", build...); err != nil {
		t.Fatal(err)
	}
	container := program.Must(t, "docker", "create", "--network=none", image)
	defer program.Must(t, "docker", "rm", "--volumes", container)
	program.Must(t, "sh", "-ec", `mkdir "$1"; docker export "$0" | tar -x --numeric-owner --exclude=.dockerenv -C "$1"`, container, m.path("root"))
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := program.Output("tail", "--lines=150", m.path("console"))
			t.Logf("the virtual machine:\n%s", log)
		}
	})
	return m
}

func (m *Machine) path(name string) string { return filepath.Join(m.dir, name) }

// Ports are the connections that a machine has, in addition to those to the cloud's servers.
type Ports struct {
	Hosts    string   // lines for /etc/hosts, because there is no DNS
	Peers    []string // ADDRESS:PORT in the private network
	Incoming []int
}

// Addresses of QEMU's network to the cloud's servers.
const (
	servers = "198.18.0.0/24"
	guest   = "198.18.0.100"
	router  = "198.18.0.254"
)

// start is the format of the first program. It does what Docker does for other machines.
const start = `#!/bin/sh -e
export PATH=/usr/sbin:/usr/bin DNS=127.0.0.1 VARIABLES='` + machine.Variables + `' CA='%s'
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t cgroup2 cgroup /sys/fs/cgroup
mount -t tmpfs -o mode=755 run /run
mountpoint -q /dev || mount -t devtmpfs dev /dev
modprobe --all virtio_pci virtio_net overlay
hostname --file /etc/hostname
for link in lo eth0 eth1; do ip link set $link up; done
ip address add ` + guest + `/24 dev eth0
ip address add %s dev eth1
ip route add unreachable 169.254.0.0/16
ip route add default via ` + router + `
mv /user-data /run/
exec sh /usr/sbin/machine-boot
`

// Boot starts a machine without disks, whose addresses are a public and a private one. It ends with the test.
func (m *Machine) Boot(n *network.Network, c machine.Config, ports Ports) error {
	public, private := netip.MustParsePrefix(c.Addresses[0]).Addr(), netip.MustParsePrefix(c.Addresses[1])
	for name, text := range map[string]string{
		"start": fmt.Sprintf(start, n.CA, private), "user-data": string(c.UserData), "etc/hostname": c.Name, "etc/hosts": "127.0.0.1 localhost\n" + ports.Hosts,
	} {
		if err := os.WriteFile(m.path("root/"+name), []byte(text), 0o755); err != nil {
			return err
		}
	}
	_, formatted := program.Output("mkfs.ext4", "-q", "-d", m.path("root"), m.path("disk"), "4G")
	_, added := program.Feed(fmt.Sprintf("address add %s dev lo\naddress add %s dev lo\n", public, private.Addr()), "ip", "-batch", "-")
	if err := errors.Join(formatted, added); err != nil {
		return err
	}
	cloud := []string{network.Metadata + ":80", network.Storage + ":443", network.API + ":443"}
	m.cmd = program.Start(m.t, "qemu-system-x86_64", "-nodefaults", "-no-reboot", "-display", "none", "-accel", "tcg", "-cpu", "Westmere", "-m", "1G",
		"-serial", "file:"+m.path("console"), "-kernel", m.path("root/vmlinuz"),
		"-append", "root=/dev/nvme0n1 rootwait rw init=/start console=ttyS0 quiet panic=-1 mitigations=off systemd.journald.forward_to_console=1",
		"-drive", "if=none,id=root,format=raw,cache=unsafe,file="+m.path("disk"), "-device", "nvme,drive=root,serial=root",
		"-nic", card(netip.MustParsePrefix(servers), guest, public, cloud, ports.Incoming),
		"-nic", card(private.Masked(), private.Addr().String(), private.Addr(), ports.Peers, ports.Incoming))
	return nil
}

// card returns the options of a network card. The machine has the address inside, and others know it as outside.
func card(subnet netip.Prefix, inside string, outside netip.Addr, peers []string, incoming []int) string {
	own := func(last byte) netip.Addr { // QEMU's defaults are addresses of peers
		address := subnet.Addr().As4()
		address[3] = last
		return netip.AddrFrom4(address)
	}
	options := fmt.Sprintf("user,model=virtio-net-pci,restrict=on,ipv4=on,ipv6=off,net=%s,host=%s,dns=%s,dhcpstart=%s", subnet, own(254), own(253), own(230))
	for _, peer := range peers {
		options += fmt.Sprintf(",guestfwd=tcp:%s-cmd:socat -lf /dev/null STDIO TCP:%[1]s,,bind=%s", peer, outside)
	}
	for _, port := range incoming {
		options += fmt.Sprintf(",hostfwd=tcp:%s:%d-%s:%[2]d", outside, port, inside)
	}
	return options
}

// Kill is a loss of power.
func (m *Machine) Kill() error { return m.cmd.Process.Kill() }
