package containers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/routes"
	"devctl/test/poll"
	"devctl/test/program"
)

// TestDrainWaitsForRequestsButNoStreams has its own network, as a container does. Its thread may be the main one, whose
// network other tests read. So it runs alone.
func TestDrainWaitsForRequestsButNoStreams(t *testing.T) {
	const address = "198.51.100.1"
	runtime.LockOSThread()
	original, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	defer original.Close()
	defer func() { _ = unix.Setns(int(original.Fd()), unix.CLONE_NEWNET) }()
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	program.Must(t, "sh", "-ec", "ip link set lo up; ip address add "+address+" dev lo; echo 1 >/proc/sys/net/ipv4/tcp_reflect_tos")
	pid := strconv.Itoa(unix.Gettid())
	call := kind.Call{Output: func(ctx context.Context, name string, args ...string) (string, error) {
		out, err := exec.CommandContext(ctx, name, args...).Output()
		return string(out), err
	}}

	for _, network := range []string{"tcp4", "tcp"} { // the second one gets the clients at a socket for IPv6
		app, err := net.Listen(network, ":0")
		if err != nil {
			t.Fatal(err)
		}
		defer app.Close()
		port := app.Addr().(*net.TCPAddr).Port
		connect := func(mark string) (accepted net.Conn) {
			tos, _ := strconv.ParseInt(mark, 0, 0)
			dialer := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error {
				return raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_TOS, int(tos)) })
			}}
			client, err := dialer.Dial("tcp4", fmt.Sprint(address, ":", port))
			if err == nil {
				accepted, err = app.Accept()
			}
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _, _ = client.Close(), accepted.Close() })
			return accepted
		}
		wait := func(limit time.Duration) error {
			streams := streamsOf(t.Context(), call, pid)
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			return waitDrained(ctx, pid, time.Hour, routes.Drain{Ports: []int{port}, Seconds: 3600}, streams)
		}

		connect(routes.StreamTOS)
		request := connect("0")
		if err := wait(300 * time.Millisecond); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: the drain has not waited for a request: %v", network, err)
		}
		request.Close()
		if err := wait(poll.Limit); err != nil {
			t.Errorf("%s: the drain waits for a stream: %v", network, err)
		}
	}
}
