package haproxy

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"devctl/test/poll"
	"devctl/test/program"
)

// greeter starts a server that tells each client its address, and keeps the connection open.
func greeter(t *testing.T) netip.AddrPort {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			defer c.Close()
			fmt.Fprintln(c, l.Addr())
		}
	}()
	return netip.MustParseAddrPort(l.Addr().String())
}

// TestLead changes where a port leads while HAProxy runs.
func TestLead(t *testing.T) {
	t.Parallel()
	const port = 17060
	one, two, neighbour := greeter(t), greeter(t), greeter(t)
	config := func(r Route) string {
		return ServicesFiles(nil, Servers{First: port, Last: port + 1, Routes: map[int]Route{port: r, port + 1: {Copies: []netip.AddrPort{neighbour}}}})[0].Content
	}
	conf, sock := filepath.Join(t.TempDir(), "haproxy.cfg"), filepath.Join(t.TempDir(), "master")
	write(t, conf, config(Route{}))
	program.Start(t, "haproxy", "-W", "-db", "-f", conf, "-S", sock)

	both := Route{"cache", []netip.AddrPort{one, two}}
	var last net.Conn
	var reached string
	for _, step := range []struct {
		name          string
		route         Route
		primary, want string
	}{
		{"a free port", Route{}, "", ""},
		{"a new server", Route{Copies: []netip.AddrPort{one}}, "", one.String()},
		{"a failover", both, two.String(), two.String()},
		{"the Sentinels do not agree", both, "", two.String()},
		{"they name a stranger", both, neighbour.String(), two.String()},
		{"the server is deleted", Route{}, "", ""},
	} {
		if ConfigID(config(step.route)) != ConfigID(config(Route{})) {
			t.Errorf("%s needs a reload", step.name)
		}
		poll.Until(t, step.name, func() error {
			return Lead(t.Context(), sock, Routes(config(step.route)), map[string]string{"cache": step.primary})
		})
		if last != nil && reached != step.want {
			if _, err := io.ReadAll(last); errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("%s: the old connection stays open", step.name)
			}
		}
		c, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(poll.Limit))
		greeting := bufio.NewScanner(c)
		greeting.Scan()
		if last, reached = c, greeting.Text(); reached != step.want {
			t.Errorf("%s: a client reaches %q, want %q", step.name, reached, step.want)
		}
	}
}
