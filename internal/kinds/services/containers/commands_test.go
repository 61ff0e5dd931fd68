package containers

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"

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
		table, err := os.ReadFile("/proc/self/net/tcp")
		if open := accepted(string(table)); !slices.Contains(open, netip.MustParseAddrPort(l.Addr().String())) {
			return fmt.Errorf("it has %v: %w", open, err)
		}
		return nil
	})
	if open := accepted("0: 0100007F:9C40 0700007F:1F90 01\n"); len(open) > 0 {
		t.Errorf("a connection to another server counts: %v", open)
	}
}
