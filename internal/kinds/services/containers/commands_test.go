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
		if open := accepted(table); !slices.Contains(open, netip.MustParseAddrPort(l.Addr().String())) {
			return fmt.Errorf("it has %v: %w", open, err)
		}
		return nil
	})
	outgoing := sockets.Socket{Local: netip.MustParseAddrPort("127.0.0.1:40000"), State: sockets.Established}
	if open := accepted([]sockets.Socket{outgoing}); len(open) > 0 {
		t.Errorf("a connection to another server counts: %v", open)
	}
}
