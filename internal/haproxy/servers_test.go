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
	"strings"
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

// TestFailoverAfterAReload checks that no client stays with the old primary because its connection is older than the HAProxy process.
func TestFailoverAfterAReload(t *testing.T) {
	t.Parallel()
	const port = 17064
	one, two, neighbour := greeter(t), greeter(t), greeter(t)
	routes := map[int]Route{port: {"cache", []netip.AddrPort{one, two}}, port + 1: {Copies: []netip.AddrPort{neighbour}}}
	config := ServicesFiles(nil, Servers{First: port, Last: port + 1, Routes: routes})[0].Content
	conf, sock := filepath.Join(t.TempDir(), "haproxy.cfg"), filepath.Join(t.TempDir(), "master")
	write(t, conf, config)
	program.Start(t, "haproxy", "-W", "-db", "-f", conf, "-S", sock)
	connect := func(port int) (c net.Conn) {
		poll.Until(t, "HAProxy listens", func() (err error) {
			c, err = net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
			return err
		})
		t.Cleanup(func() { c.Close() })
		_ = c.SetDeadline(time.Now().Add(poll.Limit))
		if _, err := bufio.NewReader(c).ReadString('\n'); err != nil {
			t.Fatal(err)
		}
		return c
	}
	client := connect(port)
	connect(port + 1)
	_, _ = ask(t.Context(), sock, "reload") // it closes the connection
	var old []string
	poll.Until(t, "the old process has stopped listening", func() (err error) {
		if old, err = oldWorkers(t.Context(), sock); len(old) != 1 {
			return fmt.Errorf("old processes: %v, %v", old, err)
		}
		_, err = switched(t.Context(), sock, ConfigID(config))
		return err
	})
	poll.Until(t, "the failover", func() error { return Lead(t.Context(), sock, Routes(config), map[string]string{"cache": two.String()}) })
	if _, err := io.ReadAll(client); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection to the old primary stays open")
	}
	poll.Until(t, "the neighbour's client stays", func() error {
		sessions, err := ask(t.Context(), sock, "@!"+old[0]+" show sess;quit")
		if !strings.Contains(sessions, fmt.Sprint("srv=port", port+1)) {
			return fmt.Errorf("connections: %q, %v", sessions, err)
		}
		return nil
	})
}
