package readiness

import (
	"fmt"
	"net"
	"runtime"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
)

// TestForwarding has a listener that accepts nothing, like that of podman.
func TestForwarding(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("it reads /proc")
	}
	reserved, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer reserved.Close()
	port := reserved.Addr().(*net.TCPAddr).Port
	a := web(api.Instance{Ports: map[int]int{3000: port}})
	f, now := &Forwarding{Machine: Machine{Address: "127.0.0.1"}}, noon
	judge := func() api.UnitStatus {
		now = now.Add(forwardingPause)
		return f.Judge(a, running, now)
	}
	if u := judge(); u != running || backlogs()[port] != 0 {
		t.Fatalf("without clients it is %+v, and %d connections wait", u, backlogs()[port])
	}

	client, err := net.DialTimeout("tcp4", reserved.Addr().String(), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	const cause = "web cannot be reached: the node's firewall does not forward connections to its port 3000"
	becomes := func(want api.UnitStatus) func() error {
		return func() error {
			if got := judge(); got != want {
				return fmt.Errorf("it is %+v", got)
			}
			return nil
		}
	}
	unreachable := api.UnitStatus{Active: "failed", Sub: api.SubUnreachable, Cause: cause, Message: cause}
	poll.Until(t, "it has failed", becomes(unreachable))

	// After a repair, the old connections still wait, and new ones go elsewhere. Here that is another address.
	repaired, err := net.Listen("tcp4", fmt.Sprint("127.0.0.2:", port))
	if err != nil {
		t.Fatal(err)
	}
	defer repaired.Close()
	go func() {
		for conn, err := repaired.Accept(); err == nil; conn, err = repaired.Accept() {
			_ = conn.Close()
		}
	}()
	f.Machine.Address = "127.0.0.2"
	poll.Until(t, "it is ready again", becomes(running))
}

func TestForwardingToASiteWithoutVisitors(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("it reads /proc")
	}
	reserved, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer reserved.Close()
	a := web(api.Instance{Ports: map[int]int{3000: reserved.Addr().(*net.TCPAddr).Port}, SitePorts: []int{3000}})
	f, now := &Forwarding{Machine: Machine{Address: "127.0.0.1"}}, noon
	poll.Until(t, "it has failed", func() error {
		now = now.Add(visitPause)
		if u := f.Judge(a, running, now); u.Sub != api.SubUnreachable {
			return fmt.Errorf("it is %+v", u)
		}
		return nil
	})
}
