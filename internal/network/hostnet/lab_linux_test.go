package hostnet

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"devctl/test/poll"
	"devctl/test/program"
)

// machine has its own network, processes and /run. It has no link to the network of the test.
type machine struct {
	t   *testing.T
	pid string
}

// programs stand in for systemd's, and let a test end a trial with /run/timer. sshd reports the port in /run/port.
const programs = `mount --make-rprivate /; mount -t tmpfs run /run; mkdir /run/bin /run/network; cd /run/bin
echo 'shift 5; echo "$@" >/run/timer' >systemd-run
echo 'rm /run/timer' >systemctl
echo 'echo "listenaddress [::]:$(cat /run/port)"' >sshd
chmod +x *; ip link set lo up`

func newMachine(t *testing.T) machine {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	first := exec.Command("cat") // it ends with the test's process, and takes the machine's processes with it
	first.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNET | unix.CLONE_NEWNS | unix.CLONE_NEWPID}
	input, err := first.StdinPipe()
	if err == nil {
		err = first.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = input.Close()
		_ = first.Wait()
	})
	m := machine{t, fmt.Sprint(first.Process.Pid)}
	m.sh(programs)
	return m
}

// run runs a script, with devctl's folders in /run.
func (m machine) run(input, script string) (string, error) {
	script = strings.NewReplacer(dir, "/run/network", firewallState, "/run/state").Replace(script)
	return program.Feed(input, "nsenter", "-t", m.pid, "-n", "-m", "-p", "sh", "-ec", "PATH=/run/bin:$PATH; "+script)
}

func (m machine) sh(words ...string) string {
	m.t.Helper()
	out, err := m.run("", strings.Join(words, " "))
	if err != nil {
		m.t.Fatal(err)
	}
	return out
}

func newLAN(t *testing.T) machine {
	lan := newMachine(t)
	lan.sh("ip link add lan up type bridge")
	return lan
}

// plug returns a new machine on the LAN, whose addresses end with the number.
func (m machine) plug(number int) machine {
	other := newMachine(m.t)
	m.wire(fmt.Sprint("port", number), other)
	m.sh(fmt.Sprintf("ip link set port%d master lan", number))
	other.sh(fmt.Sprintf("ip a add 203.0.113.%d/24 dev eth0; ip a add 2001:db8::%[1]d/64 dev eth0 nodad", number))
	return other
}

// behind returns a new machine whose router is m.
func (m machine) behind(link, gateway, address string) machine {
	other := newMachine(m.t)
	m.wire(link, other)
	m.sh("echo 1 >/proc/sys/net/ipv4/ip_forward; ip a add", gateway+"/24", "dev", link)
	other.sh("ip a add", address+"/24", "dev eth0; ip route add default via", gateway)
	return other
}

func (m machine) wire(link string, to machine) {
	program.Must(m.t, "nsenter", "-t", m.pid, "-n",
		"ip", "link", "add", link, "up", "type", "veth", "peer", "name", "eth0", "netns", to.pid)
	to.sh("ip link set eth0 up")
}

func server(number byte) Server {
	return Server{
		Inner:  netip.AddrFrom4([4]byte{198, 18, 0, 10 + number}),
		Public: netip.AddrFrom4([4]byte{203, 0, 113, number}),
		Key:    DeriveKey("secret", fmt.Sprint(number)),
	}
}

// try installs a network, and does not confirm its firewall.
func (m machine) try(n Network, self Server, peers ...Server) {
	m.t.Helper()
	for _, f := range n.Files(self, peers) {
		if _, err := m.run(f.Content, fmt.Sprintf("cat >%s; chmod %o %[1]s", f.Path, f.Mode)); err != nil {
			m.t.Fatal(err)
		}
	}
	m.sh(n.linkCommand(self))
	m.sh(TryCommand(2222)...)
}

// inside runs f in the machine's network, on a thread that ends afterwards.
func (m machine) inside(f func() error) error {
	namespace, err := os.Open("/proc/" + m.pid + "/ns/net")
	if err != nil {
		return err
	}
	defer namespace.Close()
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			err = f()
		}
		done <- err
	}()
	return <-done
}

// serve sends back what arrives at these ports.
func (m machine) serve(ports ...int) {
	for _, port := range ports {
		var l net.Listener
		err := m.inside(func() (err error) {
			l, err = net.Listen("tcp", fmt.Sprint(":", port))
			return err
		})
		if err != nil {
			m.t.Fatal(err)
		}
		m.t.Cleanup(func() { _ = l.Close() })
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				go func() {
					defer conn.Close()
					_, _ = io.Copy(conn, conn)
				}()
			}
		}()
	}
}

func (m machine) dial(address string) (conn net.Conn, err error) {
	err = m.inside(func() error {
		conn, err = net.DialTimeout("tcp", address, 150*time.Millisecond)
		return err
	})
	if err == nil {
		m.t.Cleanup(func() { _ = conn.Close() })
	}
	return conn, err
}

// reaches returns the connection to the last address.
func (m machine) reaches(addresses ...string) (conn net.Conn) {
	m.t.Helper()
	for _, address := range addresses {
		poll.Until(m.t, address+" answers", func() (err error) {
			conn, err = m.dial(address)
			return err
		})
		wantEcho(m.t, conn)
	}
	return conn
}

func (m machine) misses(addresses ...string) {
	m.t.Helper()
	for _, address := range addresses {
		if _, err := m.dial(address); err == nil {
			m.t.Errorf("%s is open", address)
		}
	}
}

// wantEcho sends several full packets. Its time is too short for WireGuard to replace a lost session.
func wantEcho(t *testing.T, conn net.Conn) {
	t.Helper()
	data := bytes.Repeat([]byte("x"), 20_000)
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	_, err := conn.Write(data)
	if err == nil {
		_, err = io.ReadFull(conn, data)
	}
	if err != nil {
		t.Fatal(err)
	}
}
