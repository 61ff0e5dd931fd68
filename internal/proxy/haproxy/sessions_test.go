package haproxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"devctl/internal/base/lists"
	"devctl/test/poll"
	"devctl/test/program"
)

// connectAndSend opens a connection, and sends a command before it has a server, as Redis clients do.
func connectAndSend(t *testing.T, address string) (c net.Conn) {
	t.Helper()
	poll.Until(t, "HAProxy listens", func() (err error) {
		c, err = net.Dial("tcp", address)
		return err
	})
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(poll.Limit)) // or reading fails
	fmt.Fprint(c, "PING\r\n")
	return c
}

// expectNoHang fails if a client gets neither a response nor the end of its connection.
func expectNoHang(t *testing.T, clients []net.Conn) {
	t.Helper()
	for i, c := range clients {
		if _, err := c.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("client %d of %d hangs", i+1, len(clients))
		}
	}
}

// awaitConnecting waits until a session tries to reach its server.
func awaitConnecting(t *testing.T, sock string, connect func()) {
	t.Helper()
	poll.Until(t, "a client is connecting", func() error {
		connect()
		all, _ := workers(t.Context(), sock)
		if found, err := hasSession(t.Context(), all, func(s session) bool { return s.connecting }); !found {
			return fmt.Errorf("none is: %v", err)
		}
		return nil
	})
}

// TestFailoverWhileClientsConnect changes the primary of a server while clients try the old one.
func TestFailoverWhileClientsConnect(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		port    int
		returns bool
	}{
		"the old primary stays away": {port: 17066},
		"the old primary returns":    {port: 17067, returns: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old := netip.MustParseAddrPort(program.FreeAddress(t, program.Loopback()+".1"))
			next := greeter(t)
			routes := map[int]Route{tt.port: {"cache", []netip.AddrPort{old, next}}}
			config := DatabaseFiles(nil, Servers{First: tt.port, Last: tt.port, Routes: routes})[0].Content
			conf := filepath.Join(t.TempDir(), "haproxy.cfg")
			sock := filepath.Join(t.TempDir(), "master")
			write(t, conf, config)
			program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf, "-S", sock)

			var clients []net.Conn
			awaitConnecting(t, sock, func() { clients = append(clients, connectAndSend(t, fmt.Sprint("127.0.0.1:", tt.port))) })
			poll.Until(t, "the failover", func() error {
				return Lead(t.Context(), sock, routes, map[string]string{"cache": next.String()})
			})
			if tt.returns { // and never responds, so only the proxy can end these connections
				l, err := net.Listen("tcp", old.String())
				if err != nil {
					t.Fatal(err)
				}
				defer l.Close()
			}
			expectNoHang(t, clients)
		})
	}
}

// TestCloseSparesANewSession closes a session whose ID another one has got since the listing.
func TestCloseSparesANewSession(t *testing.T) {
	t.Parallel()
	const port = 17068
	routes := map[int]Route{port: {Copies: []netip.AddrPort{greeter(t)}}}
	conf := filepath.Join(t.TempDir(), "haproxy.cfg")
	sock := filepath.Join(t.TempDir(), "master")
	write(t, conf, DatabaseFiles(nil, Servers{First: port, Last: port, Routes: routes})[0].Content)
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf, "-S", sock)
	client := connectAndSend(t, fmt.Sprint("127.0.0.1:", port))

	var process worker
	list := func() (s session, found bool) {
		all, _ := workers(t.Context(), sock)
		for _, process = range all {
			sessions, _ := process.sessions(t.Context())
			return lists.Find(sessions, func(s session) bool { return s.backend == serversBackend && s.connected })
		}
		return s, false
	}
	var current session
	awaitSession := func(what string) {
		poll.Until(t, what, func() error {
			var found bool
			if current, found = list(); !found {
				return errors.New("the client has no session")
			}
			return nil
		})
	}
	awaitSession("the client is connected")

	ended := current
	ended.peer = "127.0.0.1:1"
	poll.Until(t, "closing the earlier session", func() error { return process.close(t.Context(), ended) })
	awaitSession("the client is still connected")

	poll.Until(t, "closing its own session", func() error { return process.close(t.Context(), current) })
	if _, err := io.ReadAll(client); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection stays open")
	}
}
