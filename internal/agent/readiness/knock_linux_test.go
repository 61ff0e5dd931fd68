package readiness

import (
	"fmt"
	"net"
	"testing"

	"devctl/test/poll"
)

func TestKnock(t *testing.T) {
	t.Parallel()
	server, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	port := server.Addr().(*net.TCPAddr).Port
	answers := func(address string, want Answer) func() error {
		return func() error {
			if got := (Machine{Address: address}).Knock(port); got != want {
				return fmt.Errorf("the answer is %d", got)
			}
			return nil
		}
	}
	poll.Until(t, "a closed port refuses", answers("127.0.0.2", Refused))
	poll.Until(t, "the server accepts no connection from a knock", func() error {
		if err := answers("127.0.0.1", Open)(); err != nil {
			return err
		}
		client, err := net.Dial("tcp4", server.Addr().String())
		if err != nil {
			return err
		}
		defer client.Close()
		for knocks := 0; ; knocks++ {
			conn, err := server.Accept()
			if err != nil {
				return err
			}
			_ = conn.Close()
			switch {
			case conn.RemoteAddr().String() != client.LocalAddr().String():
			case knocks > 0: // on a busy machine, the kernel may complete the handshake
				return fmt.Errorf("it has accepted %d", knocks)
			default:
				return nil
			}
		}
	})
}
