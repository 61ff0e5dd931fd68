package firewall

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"devctl/test/poll"
)

const machine, peer, stranger = "198.18.0.2", "198.18.0.10", "198.18.0.200"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func sh(t *testing.T, script, input string) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// newNamespace moves the thread to a new network namespace, in which port 80 is open.
func newNamespace(t *testing.T) int {
	t.Helper()
	check(t, unix.Unshare(unix.CLONE_NEWNET))
	fd, err := unix.Open("/proc/thread-self/ns/net", unix.O_CLOEXEC, 0)
	check(t, err)
	l, err := net.Listen("tcp4", ":80")
	check(t, err)
	t.Cleanup(func() { _, _ = l.Close(), unix.Close(fd) })
	return fd
}

func TestConnections(t *testing.T) {
	t.Parallel()
	runtime.LockOSThread() // the thread ends with the test
	enter := func(namespace int) { check(t, unix.Setns(namespace, unix.CLONE_NEWNET)) }
	router, inside := newNamespace(t), newNamespace(t)
	sh(t, fmt.Sprintf("ip link add eth0 type veth peer name m-1 netns /proc/%d/fd/%d; ip address add %s/24 dev eth0; ip link set eth0 up",
		os.Getpid(), router, machine), "")
	enter(router)
	sh(t, "ip address add "+peer+"/24 dev m-1; ip address add "+stranger+"/24 dev m-1; ip link set m-1 up", "")

	group := []string{peer, "198.18.0.0/25", peer} // peers may overlap
	web := []Rule{{"tcp", 80, 80, group}}
	for _, c := range []struct {
		name, from, to string
		in, out        []Rule
		open           bool
	}{
		{"incoming", peer, machine, web, nil, true},
		{"a removed rule", peer, machine, nil, web, false},
		{"another source", stranger, machine, web, web, false},
		{"a range of ports", peer, machine, []Rule{{"tcp", 1, 65535, group}}, nil, true},
		{"other ports", peer, machine, []Rule{{"tcp", 1, 79, group}, {"tcp", 81, 90, group}}, nil, false},
		{"other protocols", peer, machine, []Rule{{"udp", 80, 80, group}, {"112", 0, 0, group}}, nil, false},
		{"an empty group", peer, machine, []Rule{{}}, nil, false},
		{"outgoing", machine, peer, nil, web, true},
		{"another destination", machine, stranger, web, web, false},
		{"everything", machine, stranger, nil, []Rule{{Peers: []string{"0.0.0.0/0"}}}, true},
	} {
		enter(router)
		sh(t, "nft -f -", Nftables("m-1", c.in, c.out))
		if c.from == machine {
			enter(inside)
		}
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(c.from)}, Timeout: 200 * time.Millisecond}
		if c.open {
			dialer.Timeout = poll.Limit
		}
		conn, err := dialer.Dial("tcp4", c.to+":80")
		if err == nil {
			_ = conn.Close()
		}
		if c.open && err != nil || !c.open && !os.IsTimeout(err) {
			t.Errorf("%s: error %v, want an open port: %t", c.name, err, c.open)
		}
	}
}
