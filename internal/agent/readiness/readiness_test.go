package readiness

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
)

// container is a node with one container. Its ports have the same numbers on the node.
type container struct {
	Crashes
	listeners []Listener
	output    []string
	programs  []string
	filled    bool
}

func (c *container) Programs(string) []string { return slices.Clone(c.programs) }

func (c *container) HasFiles(string) bool { return c.filled }

func (c *container) Listeners(string) ([]Listener, bool) { return c.listeners, true }

func (c *container) Connects(port int) bool { return examine(c.listeners, port) == finding{} }

func (c *container) Status(context.Context, string, int, api.Site) int { return 0 }

func (c *container) Output(context.Context, string, Attempt, int) ([]string, error) {
	return c.output, nil
}

func listenOn(address string) []Listener {
	return []Listener{{AddrPort: netip.MustParseAddrPort(address)}}
}

var (
	ports     = map[int]int{3000: 3000}
	exposed   = api.Instance{Ports: ports}
	hosted    = api.Instance{Ports: ports, SitePorts: []int{3000}}
	checked   = api.Instance{Ports: ports, SitePorts: []int{3000}, ReadyPorts: ports}
	published = api.Instance{Ports: ports, Listens: []api.ServicePort{{Target: 3000, Published: 80}}}

	running = api.UnitStatus{Active: "active", Sub: "running"}
	noon    = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
)

func web(i api.Instance) api.Assignment {
	return api.Assignment{Unit: "app-web-1.service", Service: "web", Instance: &i}
}

func TestPorts(t *testing.T) {
	t.Parallel()
	const silent, loopback = "web does not listen on port 3000", "web listens on 127.0.0.1:3000, not on 0.0.0.0"
	for _, c := range []struct {
		name         string
		instance     api.Instance
		listeners    []Listener
		seconds      time.Duration
		state, cause string
	}{
		{"a host is served", hosted, listenOn("[::]:3000"), 0, "active running", ""},
		{"a slow boot", hosted, nil, 90, "activating port", silent},
		{"it never listens", hosted, nil, 121, "failed port", silent},
		{"a set-up on loopback", hosted, listenOn("127.0.0.1:3000"), 5, "activating port", loopback},
		{"loopback", hosted, listenOn("127.0.0.1:3000"), 16, "failed loopback", loopback},
		{"a check passes on loopback", checked, listenOn("127.0.0.1:3000"), 16, "failed loopback", loopback},
		{"another port", hosted, listenOn("0.0.0.0:80"), 60, "activating port", "web listens on port 80, not on port 3000"},
		{"a published port is awaited", published, nil, 60, "activating port", silent},
		{"a published port stays closed", published, nil, 80, "active closed", silent},
		{"an exposed port is not awaited", exposed, nil, 0, "active closed", ""},
		{"no ports", api.Instance{}, nil, 0, "active running", ""},
	} {
		w := New(&container{Crashes: Crashes(t.TempDir()), listeners: c.listeners})
		w.Judge(t.Context(), web(c.instance), running, noon, noon)
		u := w.Judge(t.Context(), web(c.instance), running, noon, noon.Add(c.seconds*time.Second))
		if u.Active+" "+u.Sub != c.state || u.Cause != c.cause {
			t.Errorf("%s: got %+v, want %q and %q", c.name, u, c.state, c.cause)
		}
	}
}

func TestNewVersionMustListenAsTheOld(t *testing.T) {
	t.Parallel()
	both := api.Instance{
		Ports:   map[int]int{3000: 3000, 9229: 9229},
		Listens: []api.ServicePort{{Target: 3000, Published: 80}, {Target: 9229, Published: 9229}},
	}
	moved := api.Instance{Ports: map[int]int{4000: 4000}, Listens: []api.ServicePort{{Target: 4000, Published: 80}}}
	withCheck := published
	withCheck.ReadyPorts = ports
	main, debugger := listenOn("0.0.0.0:3000"), listenOn("0.0.0.0:9229")

	for name, c := range map[string]struct {
		old, next     api.Instance
		before, after []Listener
		seconds       time.Duration
		state         string
	}{
		"it listens":              {old: published, next: published, before: main, after: main, state: "active running"},
		"it boots slowly":         {old: published, next: published, before: main, seconds: 100, state: "activating port"},
		"it never listens":        {old: published, next: published, before: main, seconds: 121, state: "failed port"},
		"only its check passes":   {old: withCheck, next: withCheck, before: main, seconds: 121, state: "failed port"},
		"its port is another one": {old: published, next: moved, before: main, seconds: 121, state: "failed port"},
		"only another port opens": {old: both, next: both, before: main, after: debugger, seconds: 121, state: "failed port"},
		"one port was never open": {old: both, next: both, before: main, after: main, state: "active running"},
		"neither listens":         {old: published, next: published, seconds: 80, state: "active closed"},
		"it publishes none":       {old: published, next: exposed, before: main, state: "active closed"},
	} {
		for _, restarts := range []bool{false, true} {
			node := &container{Crashes: Crashes(t.TempDir()), listeners: c.before}
			old, next := web(c.old), web(c.next)
			next.Hash = "2"
			w := New(node)
			w.Follow(t.Context(), byUnit(old), byUnit(next))
			node.listeners = c.after
			if restarts {
				w = New(node)
				w.Follow(t.Context(), nil, byUnit(next))
			}

			w.Judge(t.Context(), next, running, noon, noon)
			if u := w.Judge(t.Context(), next, running, noon, noon.Add(c.seconds*time.Second)); u.Active+" "+u.Sub != c.state {
				t.Errorf("%s, the agent restarts: %v: got %+v, want %q", name, restarts, u, c.state)
			}
		}
	}
}

func TestHealthCheckMayTakeLong(t *testing.T) {
	t.Parallel()
	singleton := hosted
	singleton.Singleton = true
	starting := api.UnitStatus{Active: "activating", Sub: "start-post"}
	for _, i := range []api.Instance{checked, singleton} {
		w := New(&container{Crashes: Crashes(t.TempDir())})
		if u := w.Judge(t.Context(), web(i), starting, noon, noon.Add(time.Hour)); u.Sub != starting.Sub {
			t.Errorf("%+v: got %+v", i, u)
		}
	}
}

func TestEachStartMustListen(t *testing.T) {
	t.Parallel()
	node := &container{Crashes: Crashes(t.TempDir()), listeners: listenOn("0.0.0.0:3000"), output: []string{"booting"}}
	w := New(node)
	w.Judge(t.Context(), web(hosted), running, noon, noon)
	node.listeners = nil
	restart := noon.Add(time.Hour)
	u := w.Judge(t.Context(), web(hosted), running, restart, restart.Add(3*time.Second))
	if u.Ready() || u.Message != "booting\nweb does not listen on port 3000" {
		t.Errorf("got %+v", u)
	}
}

func TestCrashLoopIsNeverReady(t *testing.T) {
	t.Parallel()
	node := &container{Crashes: Crashes(t.TempDir()), output: []string{"KEY is not set"}}
	w, a, started := New(node), web(api.Instance{}), noon
	for count := 1; count <= 3; count++ {
		attempt := Attempt{Started: started, Ended: started.Add(14 * time.Second)}
		if err := node.Add(a.Unit, attempt, "exited"); err != nil {
			t.Fatal(err)
		}
		started = attempt.Ended
		failed := w.Judge(t.Context(), a, running, started, started.Add(time.Second)).Failed()
		u := w.Judge(t.Context(), a, running, started, started.Add(13*time.Second))
		loops := failed && !u.Failed() && u.Crashes == count && u.Message == "KEY is not set\nweb exited"
		if loops != (count > 1) || u.Ready() == loops {
			t.Errorf("after %d crashes: %+v", count, u)
		}
	}
	if u := w.Judge(t.Context(), a, running, started, started.Add(40*time.Second)); u != running {
		t.Errorf("after it has recovered: %+v", u)
	}
}

func TestWhichCrashIsKept(t *testing.T) {
	t.Parallel()
	crashes := Crashes(t.TempDir())
	for unit, want := range map[string]string{"app-web-1.service": "second 1", "app-migrate_run-1.service": "first 2"} {
		for _, cause := range []string{"first", "second"} {
			if err := crashes.Add(unit, Attempt{Started: noon, Ended: noon.Add(time.Hour)}, cause); err != nil {
				t.Fatal(err)
			}
		}
		if got := crashes.Crash(unit); fmt.Sprint(got.Cause, " ", got.Count) != want {
			t.Errorf("%s has %+v, want %s", unit, got, want)
		}
	}
}

// TestStalledListener reads the kernel's real table, for a server that opens its port before it accepts connections.
func TestStalledListener(t *testing.T) {
	t.Parallel()
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	at := netip.MustParseAddrPort(server.Addr().String())
	await := func(want Listener) {
		poll.Until(t, "the table has the listener", func() error {
			if all, _ := listenersOf("/proc/self"); !slices.Contains(all, want) {
				return fmt.Errorf("it has %v, want one with stalled = %v", all, want.Stalled)
			}
			return nil
		})
	}
	if !(Machine{Address: "127.0.0.1"}).Connects(int(at.Port())) {
		t.Fatal("the port takes no connection")
	}
	await(Listener{AddrPort: at, Stalled: true})
	conn, err := server.Accept()
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	await(Listener{AddrPort: at})
}

func TestOutputOfOneAttempt(t *testing.T) {
	t.Parallel()
	const entries = `{"MESSAGE":"the next banner","_SYSTEMD_INVOCATION_ID":"b"}
{"MESSAGE":"level=WARN msg=\"the program has ended\"","_SYSTEMD_INVOCATION_ID":"a"}
{"MESSAGE":[27,91,51,49,109,114,101,100,10]}
{"MESSAGE":"booting\n","_SYSTEMD_INVOCATION_ID":"a"}
`
	if got := parseOutput([]byte(entries), "a"); !slices.Equal(got, []string{"booting", "red"}) {
		t.Errorf("got %q", got)
	}
}

func TestFitKeepsTheEndOfEachLine(t *testing.T) {
	t.Parallel()
	const cause = `ERROR: relation "isues" does not exist`
	got := fit(slices.Repeat([]string{strings.Repeat("/gems", 100) + cause}, 12), crashBytes)
	if len(got) > crashBytes || strings.Count(got, cause) != 12 {
		t.Errorf("got %d bytes:\n%s", len(got), got)
	}
}
