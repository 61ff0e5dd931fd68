package haproxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"devctl/test/poll"
)

func (r *runningFront) follower() *Follower {
	return &Follower{Socket: r.socket, File: r.here.Replace(ServicesProxy.RoutingFile())}
}

// rewrite writes the files of a front, none of which may need a reload.
func (r *runningFront) rewrite(t *testing.T, f Front) {
	t.Helper()
	f.Certificates = r.certificates
	for _, file := range f.ServicesFiles(r.listeners, Servers{}) {
		path := r.here.Replace(file.Path)
		before, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		write(t, path, r.here.Replace(file.Content))
		if after, _ := os.ReadFile(path); !slices.Equal(before, after) && !ServicesProxy.Renews(string(before), file) {
			t.Fatalf("the change of %s needs a reload", file.Path)
		}
	}
}

// change gives the running proxy another front, as the agent does.
func (r *runningFront) change(t *testing.T, f Front) {
	t.Helper()
	r.rewrite(t, f)
	if err := r.follower().Follow(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// awaitServers waits until the proxy has no other servers of instances than its file.
func (r *runningFront) awaitServers(t *testing.T) {
	t.Helper()
	follower := r.follower()
	poll.Until(t, "the removed servers are deleted", func() error {
		if err := follower.Follow(t.Context()); err != nil || follower.settled == "" {
			return errors.Join(err, errors.New("some remain"))
		}
		return nil
	})
	config, _ := os.ReadFile(r.here.Replace(ServicesConfig))
	have, err := worker{sock: r.socket, pid: Worker(t.Context(), r.socket)}.instanceServers(t.Context())
	for server, ready := range have {
		if _, name, _ := strings.Cut(server, "/"); !ready || !strings.Contains(string(config), "server "+name+" ") {
			t.Errorf("the file lacks %s, or it gets no clients", server)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

const socketKey = "dGhlIHNhbXBsZSBub25jZQ=="

// echoUpgrade answers as the server of a WebSocket, and sends back what it gets.
func echoUpgrade(w http.ResponseWriter, _ *http.Request) {
	conn, buffered, _ := http.NewResponseController(w).Hijack()
	defer conn.Close()
	fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n",
		"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n")
	_, _ = io.Copy(conn, buffered)
}

// openSocket opens a WebSocket, and returns a function that checks whether it still works.
func (r *runningFront) openSocket(t *testing.T, host string) (check func()) {
	t.Helper()
	req, _ := http.NewRequest(http.MethodGet, "https://"+host, nil)
	req.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Key": {socketKey}}
	resp, err := r.oldClient().Do(req)
	if err != nil || resp.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("open a WebSocket: %v, %v", resp, err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	return func() {
		t.Helper()
		fmt.Fprint(resp.Body.(io.Writer), "ping")
		got := make([]byte, len("ping"))
		if _, err := io.ReadFull(resp.Body, got); err != nil || string(got) != "ping" {
			t.Fatalf("the WebSocket to %s has answered %q: %v", host, got, err)
		}
	}
}

// TestReleasesReloadNothing takes a service through each kind of change, while clients use its host and its ports.
func TestReleasesReloadNothing(t *testing.T) {
	t.Parallel()
	chat := siteWith(t, "chat", "chat.test", "", echoUpgrade)
	current := startBundledApp(t, "v0-a", false)
	calls := Listener{Service: "web", Address: "127.0.0.1", Port: freePort(), HTTP: true, Instances: []Instance{current.Instance}}
	raw := Listener{Service: "web", Address: "127.0.0.1", Port: freePort(), Instances: calls.Instances}
	r := runFront(t, freePort(), freePort(), Front{Sites: []Site{chat, siteOf("web.test", 1, current.Instance)}}, calls, raw)
	process := Worker(t.Context(), r.socket)
	checkSocket := r.openSocket(t, "chat.test")

	var done atomic.Bool
	var clients sync.WaitGroup
	defer clients.Wait()
	defer done.Store(true)
	use := func(c *http.Client, method, url string) {
		clients.Go(func() {
			for tick := time.Tick(20 * time.Millisecond); !done.Load(); <-tick {
				if got := answer(c, method, url, ""); !strings.HasPrefix(got, "200 v") {
					t.Errorf("%s %s: got %.100q", method, url, got)
					return
				}
			}
		})
	}
	use(r.client(), http.MethodGet, "https://web.test/")
	use(r.oldClient(), http.MethodPost, "https://web.test/")
	for _, l := range r.listeners {
		use(&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}, http.MethodPost, fmt.Sprint("http://127.0.0.1:", l.Port))
	}

	step := func(replicas int, pages string, instances ...Instance) {
		t.Helper()
		r.listeners[0].Instances = instances
		r.listeners[1].Instances = instances
		r.change(t, Front{Sites: []Site{chat, siteOf("web.test", replicas, instances...)}})
		c := r.client()
		defer c.CloseIdleConnections()
		poll.Until(t, "the pages come from "+pages, func() error {
			if got := pagesOf(c, "web.test"); got != pages {
				return fmt.Errorf("they come from %s", got)
			}
			return nil
		})
		checkSocket()
	}
	for n := 1; n <= 10; n++ {
		next := startBundledApp(t, fmt.Sprintf("v%d-a", n), false)
		retiring := current.outdated()
		retiring.Retiring = true
		step(1, next.Name, current.outdated(), next.Instance)
		step(1, next.Name, retiring, next.Instance)
		if got := visit(r.client(), fmt.Sprintf("https://web.test/app-v%d.js", n-1)); got != "200 script" {
			t.Errorf("a file of the old version: got %q", got)
		}
		step(1, next.Name, next.Instance)
		current = next
	}

	broken, second := startBundledApp(t, "v11-a", false), startBundledApp(t, "v10-b", false)
	step(1, "v10-a", current.outdated(), booting)
	step(1, "v11-a", current.outdated(), broken.Instance)
	step(1, "v10-a", current.Instance, broken.outdated()) // a rollback
	step(2, "v10-a v10-b", current.Instance, second.Instance)
	step(1, "v10-b", second.Instance)
	step(1, "v10-a", current.Instance) // a move

	r.awaitServers(t)
	if all, err := workers(t.Context(), r.socket); err != nil || len(all) != 1 || all[0].pid != process {
		t.Errorf("the proxy has the processes %v, want only %s: %v", all, process, err)
	}
}

// TestWaitingClientsReachTheSuccessor replaces an instance that has stopped first.
func TestWaitingClientsReachTheSuccessor(t *testing.T) {
	t.Parallel()
	stopped := []Instance{{Name: "stopped", Addr: "127.0.0.1", Port: freePort()}}
	calls := Listener{Service: "web", Address: "127.0.0.1", Port: freePort(), HTTP: true, Instances: stopped}
	raw := Listener{Service: "web", Address: "127.0.0.1", Port: freePort(), Instances: stopped}
	r := runFront(t, freePort(), freePort(), Front{Sites: []Site{siteOf("web.test", 1, stopped...)}}, calls, raw)
	waiting := []<-chan string{
		post(r.client(), "https://web.test/"),
		post(http.DefaultClient, fmt.Sprint("http://127.0.0.1:", calls.Port)),
		post(http.DefaultClient, fmt.Sprint("http://127.0.0.1:", raw.Port)),
	}
	r.awaitSessions(t, "all wait", len(waiting), func(s session) bool { return instanceOf(s.server) == "stopped" })

	next := []Instance{startBundledApp(t, "v2-a", false).Instance}
	r.listeners[0].Instances = next
	r.listeners[1].Instances = next
	r.change(t, Front{Sites: []Site{siteOf("web.test", 1, next...)}})
	for _, answered := range waiting {
		expectAnswer(t, "a request from before", answered, "200 v2-a")
	}
	r.awaitServers(t)
}

func TestRemovedInstanceKeepsItsConnections(t *testing.T) {
	t.Parallel()
	chat := siteWith(t, "chat", "chat.test", "", echoUpgrade)
	r := runFront(t, freePort(), freePort(), Front{Sites: []Site{chat}})
	checkSocket := r.openSocket(t, "chat.test")

	r.change(t, Front{Sites: []Site{siteOf("chat.test", 1, startBundledApp(t, "v2-a", false).Instance)}})
	checkSocket()
	if got := pagesOf(r.client(), "chat.test"); got != "v2-a" {
		t.Errorf("the pages came from %s", got)
	}

	r.change(t, Front{Sites: []Site{chat}})
	checkSocket()
	r.openSocket(t, "chat.test")()
}

// TestFollowerCompletesAChange starts after each command of an earlier agent.
func TestFollowerCompletesAChange(t *testing.T) {
	t.Parallel()
	with := func(app *bundledApp) Front { return Front{Sites: []Site{siteOf("web.test", 1, app.Instance)}} }
	r := runFront(t, freePort(), freePort(), with(startBundledApp(t, "v0-a", false)))
	w := worker{sock: r.socket, pid: Worker(t.Context(), r.socket)}
	for sent := 1; sent <= 5; sent++ {
		next := startBundledApp(t, fmt.Sprintf("v%d-a", sent), false)
		r.rewrite(t, with(next))
		pool := with(next).Sites[0].backends()[1]
		commands := strings.Split(pool.servers[0].addition(pool.backend, false, true), ";")
		if err := w.run(t.Context(), commands[:sent]); err != nil {
			t.Fatal(err)
		}

		r.awaitServers(t)
		if got := pagesOf(r.client(), "web.test"); got != next.Name {
			t.Errorf("after %q, the pages came from %s", commands[:sent], got)
		}
	}

	other := with(startBundledApp(t, "v6-a", false))
	other.Sites[0].Compress = true
	r.configure(t, other)
	if err := r.follower().Follow(t.Context()); !errors.Is(err, ErrOtherConfig) {
		t.Errorf("for another setting: got %v", err)
	}
	r.reload(t, other)
	r.awaitServers(t)
}

// TestCallsShareNoConnection checks what a drain relies on, for a server from the runtime API.
func TestCallsShareNoConnection(t *testing.T) {
	t.Parallel()
	arrived, finish := make(chan string), make(chan struct{})
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		arrived <- r.RemoteAddr
		<-finish
	}))
	app.Config.Protocols = new(http.Protocols)
	app.Config.Protocols.SetUnencryptedHTTP2(true)
	var open atomic.Int64
	app.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		open.Add(map[http.ConnState]int64{http.StateNew: 1, http.StateClosed: -1}[state])
	}
	app.Start()
	defer app.Close()

	site := siteOf("web.test", 1)
	site.HTTP2 = true
	r := runFront(t, freePort(), freePort(), Front{Sites: []Site{site}})
	site.Instances = instanceAt(app.Listener.Addr())
	r.change(t, Front{Sites: []Site{site}})

	c := r.client()
	first := post(c, "https://web.test/")
	from := <-arrived
	second := post(c, "https://web.test/")
	if <-arrived == from {
		t.Errorf("both requests came from %s", from)
	}
	close(finish)
	expectAnswer(t, "the first request", first, "200 ")
	expectAnswer(t, "the second request", second, "200 ")
	poll.Until(t, "the instance has no connections", func() error {
		if count := open.Load(); count > 0 {
			return fmt.Errorf("it has %d", count)
		}
		return nil
	})
}
