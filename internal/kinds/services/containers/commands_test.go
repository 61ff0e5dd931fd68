package containers

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"

	"devctl/internal/base/sockets"
	"devctl/test/poll"
)

// TestOwnNetwork keeps drain from closing the ports of the whole node.
func TestOwnNetwork(t *testing.T) {
	for _, pid := range []string{"", "0", "1\n2", fmt.Sprint(os.Getpid())} {
		if hasOwnNetwork(pid) {
			t.Errorf("%q counts as a container", pid)
		}
	}
}

// TestAccepted reads the kernel's real table. Only the server's end of a connection counts.
func TestAccepted(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.7:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	poll.Until(t, "the table has the connection", func() error { // it may skip lines while other sockets come and go
		table, err := sockets.Of("/proc/self")
		isOwn := func(s sockets.Socket) bool { return s.Local.String() == l.Addr().String() && s.Remote.IsLoopback() }
		if open := accepted(table); !slices.ContainsFunc(open, isOwn) {
			return fmt.Errorf("it has %v: %w", open, err)
		}
		return nil
	})
	outgoing := sockets.Socket{Local: netip.MustParseAddrPort("127.0.0.1:40000"), State: sockets.Established}
	if open := accepted([]sockets.Socket{outgoing}); len(open) > 0 {
		t.Errorf("a connection to another server counts: %v", open)
	}
}

func TestOnlyVisitorsDelayTheAddress(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, local, remote string
		want                bool
	}{
		{"a visitor", "192.0.2.50:443", "192.0.2.7", true},
		{"a service at its database", "10.0.0.10:32000", "198.19.192.5", false},
		{"another node", "10.0.0.11:32000", "10.0.0.12", false},
		{"an old process of the proxy", "127.0.0.1:32000", "127.0.0.1", false},
	} {
		s := sockets.Socket{Local: netip.MustParseAddrPort(c.local), Remote: netip.MustParseAddr(c.remote)}
		if got := comesFromOutside(s, "10.0.0.11"); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}
