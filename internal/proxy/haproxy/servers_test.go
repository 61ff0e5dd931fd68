package haproxy

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"devctl/api"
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
	files := func(r Route) []api.File {
		return DatabaseFiles(nil, Servers{First: port, Last: port + 1, Routes: map[int]Route{port: r, port + 1: {Copies: []netip.AddrPort{neighbour}}}})
	}
	config := func(r Route) string { return files(r)[0].Content }
	conf, sock := filepath.Join(t.TempDir(), "haproxy.cfg"), filepath.Join(t.TempDir(), "master")
	write(t, conf, config(Route{}))
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf, "-S", sock)

	poll.Until(t, "a proxy without the script ignores holds", func() error { return SetHolds(t.Context(), sock, nil) })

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
			return Lead(t.Context(), sock, routesIn(t, files(step.route)).Slots, map[string]string{"cache": step.primary})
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
	config := DatabaseFiles(nil, Servers{First: port, Last: port + 1, Routes: routes})[0].Content
	conf, sock := filepath.Join(t.TempDir(), "haproxy.cfg"), filepath.Join(t.TempDir(), "master")
	write(t, conf, config)
	proxy := program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf, "-S", sock)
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
	// oldClients returns an error unless the old processes have connections to exactly these ports.
	oldClients := func(want ...string) error {
		old, err := oldWorkers(t.Context(), sock)
		var got []string
		for _, w := range old {
			sessions, _ := w.sessions(t.Context())
			for _, s := range sessions {
				if s.backend == serversBackend {
					got = append(got, strings.TrimPrefix(s.server, "port"))
				}
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("old processes have clients of %v, %v", got, err)
		}
		return nil
	}
	poll.Until(t, "HAProxy has reloaded", func() error {
		err := oldClients(fmt.Sprint(port), fmt.Sprint(port+1))
		if old, unknown := oldWorkers(t.Context(), sock); len(old) == 0 && unknown == nil {
			_ = proxy.Process.Signal(syscall.SIGUSR2) // it ignores this while it starts
		}
		return err
	})
	poll.Until(t, "a failover leaves only the neighbour's client", func() error {
		one, two = two, one // another reload may have interrupted the last one
		_ = Lead(t.Context(), sock, routes, map[string]string{"cache": one.String()})
		return oldClients(fmt.Sprint(port + 1))
	})
	if _, err := io.ReadAll(client); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection to the old primary stays open")
	}
}

// TestUnreadyInstances starts HAProxy while most instances refuse clients at their ready ports. It has not checked any of them yet.
func TestUnreadyInstances(t *testing.T) {
	t.Parallel()
	const closed = 1 // a port
	ready, starting := greeter(t), greeter(t)
	var all []Instance
	for n := range 30 {
		all = append(all, Instance{Name: fmt.Sprint("web-", n), Addr: "127.0.0.1", Port: int(starting.Port()), ReadyPort: closed})
	}
	last := Instance{Name: "old", Addr: "127.0.0.1", Port: closed, ReadyPort: int(ready.Port())}
	config := ServicesFiles([]Listener{
		{Service: "one-is-ready", Address: "127.0.0.1", Port: 17040, Instances: append(slices.Clone(all), last)},
		{Service: "none-is-ready", Address: "127.0.0.1", Port: 17041, Instances: all},
	}, Servers{})[0].Content
	conf := filepath.Join(t.TempDir(), "haproxy.cfg")
	write(t, conf, strings.Replace(config, "inter 1s fastinter 200ms downinter 200ms", "inter 1h", 1))
	program.Start(t, program.HAProxy(t), "-db", "-f", conf)
	for address, want := range map[string]netip.AddrPort{"127.0.0.1:17040": ready, "127.0.0.1:17041": starting} {
		for range 40 {
			var c net.Conn
			poll.Until(t, "HAProxy listens", func() (err error) {
				c, err = net.Dial("tcp", address)
				return err
			})
			_ = c.SetDeadline(time.Now().Add(poll.Limit)) // or reading fails
			got, err := bufio.NewReader(c).ReadString('\n')
			if c.Close(); strings.TrimSpace(got) != want.String() {
				t.Fatalf("%s leads to %q, want %s: %v", address, got, want, err)
			}
		}
	}
}

// TestReloadWithOpenConnection sends a request over a connection from before a reload. It gets an answer, which ends the connection.
func TestReloadWithOpenConnection(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	only := Instance{Name: "web-1", Addr: "127.0.0.1", Port: web.Listener.Addr().(*net.TCPAddr).Port}
	config := ServicesFiles([]Listener{{Service: "web", Address: "127.0.0.1", Port: 17042, HTTP: true, Instances: []Instance{only}}}, Servers{})[0].Content
	conf, sock := filepath.Join(t.TempDir(), "haproxy.cfg"), filepath.Join(t.TempDir(), "master")
	write(t, conf, config)
	proxy := program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf, "-S", sock)
	var c net.Conn
	poll.Until(t, "HAProxy listens", func() (err error) {
		c, err = net.Dial("tcp", "127.0.0.1:17042")
		return err
	})
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(poll.Limit)) // or reading fails
	answers := bufio.NewReader(c)
	ends := func() bool {
		fmt.Fprint(c, "POST / HTTP/1.1\r\nHost: web\r\nContent-Length: 0\r\n\r\n")
		answer, err := http.ReadResponse(answers, nil)
		if err != nil {
			t.Fatal(err)
		}
		return answer.Body.Close() == nil && answer.Close
	}
	if ends() {
		t.Fatal("the connection ends without a reload")
	}
	poll.Until(t, "the master answers", func() error {
		_, err := switched(t.Context(), sock, ConfigID(config))
		return err
	})
	if err := proxy.Process.Signal(syscall.SIGUSR2); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the old worker stops", func() error {
		if connected, err := switched(t.Context(), sock, ConfigID(config)); len(connected) == 0 {
			return fmt.Errorf("no old worker has a connection: %v", err)
		}
		return nil
	})
	if !ends() {
		t.Error("the connection stays open, with the old routes")
	}
}
