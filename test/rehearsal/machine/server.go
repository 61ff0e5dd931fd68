package machine

import (
	_ "embed"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/test/program"
	"devctl/test/rehearsal/network"
)

// The systems of servers.
const (
	Debian12 = "bookworm"
	Debian13 = "trixie"
)

const serverImage = "localhost/devctl-test/server:"

// BuildServers builds the images of servers. It needs the host's network.
func BuildServers(t *testing.T) {
	t.Helper()
	for _, suite := range []string{Debian12, Debian13} {
		build(t, "testdata/server", suite, serverImage+suite)
	}
}

// ServerConfig describes a server.
type ServerConfig struct {
	Number    int // on the LAN
	System    string
	User      string // root, or admin, who has sudo
	Port      int    // of sshd
	MemoryMiB int    // 0 for all of the host's
	// Neglected is set for a server that updates and reboots by itself, and has a dead source and a pending kernel.
	Neglected bool
}

// HostName returns the server's name.
func (c ServerConfig) HostName() string { return fmt.Sprint("server", c.Number) }

// Guest is a virtual machine in place of a server's container.
type Guest interface {
	Start() error
	Kill() error
	Sh(script string) (string, error)
	Log() string
}

// Server is a machine with plain Debian and sshd. It starts again when it reboots, and keeps its disk after Kill.
type Server struct {
	Machine
	ServerConfig
	IPv4, IPv6 string

	lan   *network.Network
	guest Guest // nil for a container
	on    sync.WaitGroup
}

func newServer(c ServerConfig) *Server {
	s := &Server{ServerConfig: c}
	s.Name = c.HostName()
	s.IPv4, s.IPv6 = network.OnLAN(c.Number)
	s.Stopped.Store(true)
	return s
}

// NewEmulated returns the server that runs in a guest. It is off.
func NewEmulated(c ServerConfig, guest Guest) *Server {
	s := newServer(c)
	s.guest = guest
	return s
}

// NewServer creates a server that accepts a public SSH key. It is off. Its disk stays in the temporary folder.
func NewServer(n *network.Network, c ServerConfig, key string) (*Server, error) {
	disk, err := os.MkdirTemp("", "disk")
	if err != nil {
		return nil, err
	}
	s := newServer(c)
	s.lan, s.Link, s.Container = n, s.Name, fmt.Sprintf("devctl-rehearsal-%d-%s", os.Getpid(), s.Name)
	_, err = program.Output("docker", slices.Concat([]string{"create"}, s.flags(n), []string{
		"--volume=" + disk + ":/disk", "--device=/dev/net/tun",
		"--device=/dev/loop-control", fmt.Sprintf("--device-cgroup-rule=b %d:* rwm", loopMajor),
		fmt.Sprintf("--memory=%dm", c.MemoryMiB), fmt.Sprint("--env=MEMORY_KIB=", c.MemoryMiB<<10),
		"--env=SSH_USER=" + c.User, fmt.Sprint("--env=SSH_PORT=", c.Port), "--env=SSH_KEY=" + key,
		serverImage + c.System,
	})...)
	return s, err
}

//go:embed testdata/server/neglect
var neglectScript string

// DeadSource is that of a neglected server, as apt names it.
const DeadSource = "file:/srv/gone backports"

// Neglect applies Neglected to a server that runs.
func (s *Server) Neglect() error {
	_, err := s.Sh(neglectScript)
	return err
}

// HasPendingKernel reports whether a neglected server has not booted since it got its kernel.
func (s *Server) HasPendingKernel() bool {
	_, err := s.Sh("test -e /run/kernel.deb")
	return err == nil
}

// PowerOn starts the server, unless it runs. It does not wait for sshd.
func (s *Server) PowerOn() error {
	if !s.Stopped.Load() {
		return nil
	}
	if s.guest != nil {
		s.Stopped.Store(false)
		return s.guest.Start()
	}
	s.on.Wait()
	if err := s.start(); err != nil {
		return err
	}
	s.Stopped.Store(false)
	s.on.Go(s.finishReboots)
	return nil
}

// Kill is a loss of power.
func (s *Server) Kill() error {
	s.Stopped.Store(true) // first, or it would look like a reboot
	if s.guest != nil {
		return s.guest.Kill()
	}
	return s.Machine.Kill()
}

// Sh runs a script as root, and returns what it prints.
func (s *Server) Sh(script string) (string, error) {
	if s.guest != nil {
		return s.guest.Sh(script)
	}
	return s.Machine.Sh(script)
}

// Log returns the end of the server's journal, or its console.
func (s *Server) Log() string {
	if s.guest != nil {
		return s.guest.Log()
	}
	return s.Machine.Log()
}

func (s *Server) start() error {
	_, _ = program.Output("ip", "link", "delete", s.Link) // that of the last boot may be left
	if _, err := program.Output("docker", "start", s.Container); err != nil {
		return err
	}
	pid, err := program.Output("docker", "inspect", "--format={{.State.Pid}}", s.Container)
	if err != nil {
		return err
	}
	if err := s.lan.Plug(s.Link, pid, s.Number); err != nil {
		return err
	}
	_, err = s.Sh("touch /run/connected")
	return err
}

// finishReboots starts the container whenever it ends by itself.
func (s *Server) finishReboots() {
	for {
		_, err := program.Output("docker", "wait", s.Container)
		if s.Stopped.Load() {
			return
		}
		if err == nil {
			err = s.start()
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "reboot %s: %v\n", s.Name, err)
			s.Stopped.Store(true)
			return
		}
	}
}

// OpenPorts tries all TCP ports of the server as a client, and returns those that accept a connection.
func (s *Server) OpenPorts() (ipv4, ipv6 []int, err error) {
	if ipv4, err = openPorts(&net.TCPAddr{IP: net.ParseIP(network.Client)}, s.IPv4); err == nil {
		ipv6, err = openPorts(nil, s.IPv6)
	}
	return ipv4, ipv6, err
}

func openPorts(source net.Addr, address string) (open []int, err error) {
	dialer := net.Dialer{LocalAddr: source, Timeout: 500 * time.Millisecond}
	var accepts [1 << 16]bool
	var tries errgroup.Group
	tries.SetLimit(4000)
	for port := 1; port < len(accepts); port++ {
		tries.Go(func() error {
			conn, err := dialer.Dial("tcp", net.JoinHostPort(address, strconv.Itoa(port)))
			if os.IsTimeout(err) || errors.Is(err, syscall.ECONNREFUSED) {
				return nil
			}
			if err != nil {
				return err
			}
			accepts[port] = true
			return conn.Close()
		})
	}
	err = tries.Wait()
	for port, accepted := range accepts {
		if accepted {
			open = append(open, port)
		}
	}
	return open, err
}
