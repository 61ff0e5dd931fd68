package qemu

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/test/program"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
)

// Model is the hardware and the system of a server.
type Model struct {
	image   string
	build   []string // flags for its image
	program string
	board   []string
	console string
}

// PC has x86-64, and Docker.
func PC(t *testing.T) Model {
	return Model{
		image:   "localhost/devctl-test/virtual-server:trixie",
		build:   []string{"--build-arg=BASE=" + program.Debian(t, machine.Debian13), "--build-arg=DOCKER=docker.io docker-cli"},
		program: "qemu-system-x86_64", board: []string{"-cpu", "Westmere"}, console: "ttyS0",
	}
}

// ARM has the processor of most rented servers with arm64. base is an image of Debian 13 for it.
func ARM(base string) Model {
	return Model{
		image:   "localhost/devctl-test/virtual-server:trixie-arm64",
		build:   []string{"--build-arg=BASE=" + base, "--platform=linux/arm64"},
		program: "qemu-system-aarch64", board: []string{"-machine", "virt,gic-version=3", "-cpu", "neoverse-n1"}, console: "ttyAMA0",
	}
}

//go:embed testdata/server.Containerfile
var serverContainerfile string

// Server is a machine on the LAN with Debian's own kernel, AppArmor and cgroup v2. It implements machine.Guest.
type Server struct {
	*Machine
	model  Model
	config machine.ServerConfig
	lan    *network.Network
	shell  func(script string) (string, error)
}

const lanConfig = `[Match]
Name=eth0
[Network]
Address=%s/24
Address=%s/64
Gateway=%s
DNS=` + network.Gateway + `
[Route]
Destination=169.254.0.0/16
Type=unreachable
`

// secondProcessor starts it when the scheduler has patched its code for CPU quotas. With two processors, QEMU 7.2 can
// crash the kernel during that patch. The unit's own quota keeps the patch in place.
const secondProcessor = `[Unit]
DefaultDependencies=no
[Service]
CPUQuota=100%
ExecStart=/bin/sh -c 'echo 1 >/sys/devices/system/cpu/cpu1/online; exec sleep infinity'
`

// finishRoot does what a hoster's installer does.
const finishRoot = `cd "$0"
ln -sf ../run/systemd/resolve/stub-resolv.conf etc/resolv.conf
ln -s ../cpu.service etc/systemd/system/sysinit.target.wants/
ssh-keygen -q -t ed25519 -N '' -f etc/ssh/ssh_host_ed25519_key
tr -d - </proc/sys/kernel/random/uuid >etc/machine-id`

// NewServer unpacks the files of a server whose root accepts a public SSH key. shell runs a script there over SSH.
func NewServer(t *testing.T, n *network.Network, model Model, c machine.ServerConfig, key string,
	shell func(string) (string, error)) *Server {
	t.Helper()
	m := unpack(t, serverContainerfile, model.image, model.build...)
	s := &Server{Machine: m, model: model, config: c, lan: n, shell: shell}
	ipv4, ipv6 := network.OnLAN(c.Number)
	router, _ := network.OnLAN(network.RouterOnLAN)
	for name, text := range map[string]string{
		"etc/hostname":                      c.HostName(),
		"etc/hosts":                         "127.0.0.1 localhost " + c.HostName() + "\n",
		"etc/systemd/network/lan.network":   fmt.Sprintf(lanConfig, ipv4, ipv6, router),
		"etc/ssl/certs/ca-certificates.crt": n.CA,
		"etc/systemd/system/cpu.service":    secondProcessor,
		"root/.ssh/authorized_keys":         key + "\n",
	} {
		file := filepath.Join(s.Root(), name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	program.Must(t, "sh", "-ec", finishRoot, s.Root())
	return s
}

// Root is the folder that the first Start copies to the disk.
func (s *Server) Root() string { return s.path("root") }

// kernelOptions show AppArmor's denials on the console, which a loss of power does not erase.
const kernelOptions = "root=/dev/nvme0n1 rootwait rw loglevel=6 systemd.show_status=error net.ifnames=0 " +
	"mitigations=off norandmaps init_on_alloc=0 maxcpus=1"

// Start turns the power on.
func (s *Server) Start() error {
	if _, err := os.Stat(s.path("disk")); err != nil {
		if _, err := program.Output("mkfs.ext4", "-q", "-d", s.Root(), s.path("disk"), "16G"); err != nil {
			return err
		}
		if err := s.lan.AddTap(s.config.HostName()); err != nil {
			return err
		}
	}
	options := []string{
		"-nodefaults", "-display", "none", "-accel", "tcg,thread=multi,tb-size=2048", "-smp", "2", "-m", fmt.Sprint(s.config.MemoryMiB),
		"-chardev", "file,id=console,append=on,path=" + s.path("console"), "-serial", "chardev:console",
		"-kernel", s.path("root/vmlinuz"), "-append", kernelOptions + " console=" + s.model.console, "-device", "virtio-rng-pci",
		"-drive", "if=none,id=root,format=raw,cache=unsafe,file=" + s.path("disk"), "-device", "nvme,drive=root,serial=root",
		"-netdev", "tap,id=lan,script=no,downscript=no,ifname=" + s.config.HostName(),
		"-device", "virtio-net-pci,netdev=lan,romfile=,mac=" + network.HardwareAddress(s.config.Number),
	}
	s.cmd = program.Start(s.t, s.model.program, append(options, s.model.board...)...)
	return nil
}

// Kill is a loss of power. The kernel's cache is lost, and the disk keeps what it has got.
func (s *Server) Kill() error {
	program.Kill(s.cmd)
	return nil
}

// Sh runs a script as root, and returns what it prints.
func (s *Server) Sh(script string) (string, error) { return s.shell(script) }

// Log returns the console of all boots.
func (s *Server) Log() string {
	text, _ := os.ReadFile(s.path("console")) // the first boot creates it
	return string(text)
}

// Denials returns what AppArmor has denied in all boots.
func (s *Server) Denials() (lines []string) {
	for line := range strings.Lines(s.Log()) {
		if strings.Contains(line, `apparmor="DENIED"`) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}
