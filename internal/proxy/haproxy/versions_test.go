package haproxy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/metric"
	"devctl/test/poll"
)

// bundledApp is an instance whose page names a script that only its version has.
type bundledApp struct {
	Instance
	server *httptest.Server
	misses atomic.Int64 // requests for /missing
}

// startBundledApp starts an instance with a name like v1-a. With startPage, it answers unknown paths with its page.
func startBundledApp(t *testing.T, name string, startPage bool) *bundledApp {
	version, _, _ := strings.Cut(name, "-")
	app := &bundledApp{}
	app.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/missing" {
			app.misses.Add(1)
		}
		switch {
		case r.URL.Path == "/app-"+version+".js":
			fmt.Fprint(w, "script")
		case r.URL.Path == "/" || startPage:
			w.Header().Set("Content-Type", "text/html")
			fmt.Fprint(w, name)
		default:
			http.Error(w, "no such page", http.StatusNotFound)
		}
	}))
	t.Cleanup(app.server.Close)
	app.Instance = instanceAt(app.server.Listener.Addr())[0]
	app.Name = name
	return app
}

func (a *bundledApp) outdated() Instance {
	i := a.Instance
	i.Outdated = true
	return i
}

// booting is an instance that refuses connections.
var booting = Instance{Name: "booting", Addr: "127.0.0.1", Port: 17349}

func siteOf(host string, replicas int, instances ...Instance) Site {
	service, _, _ := strings.Cut(host, ".")
	return Site{Host: host, Port: 80, Service: service, Replicas: replicas, Instances: instances}
}

func visit(c *http.Client, url string) string { return answer(c, http.MethodGet, url, "") }

// pagesOf returns the instances that answer some requests for the page of a host.
func pagesOf(c *http.Client, host string) string {
	seen := map[string]bool{}
	for range 24 {
		seen[strings.TrimPrefix(visit(c, "https://"+host), "200 ")] = true
	}
	return strings.NewReplacer("map[", "", ":true", "", "]", "").Replace(fmt.Sprint(seen))
}

func TestBothVersionsKeepTheirFiles(t *testing.T) {
	t.Parallel()
	start := func(name string) *bundledApp { return startBundledApp(t, name, false) }
	oldA, oldB, newA, newB := start("v1-a"), start("v1-b"), start("v2-a"), start("v2-b")
	oldSingle, newSingle := startBundledApp(t, "v1-a", true), startBundledApp(t, "v2-a", true)
	cases := []struct {
		site  Site
		pages string
	}{
		{siteOf("one.test", 1, oldA.outdated(), newA.Instance), "v2-a"},
		{siteOf("rollback.test", 1, oldA.Instance, newA.outdated()), "v1-a"},
		{siteOf("first-of-two.test", 2, oldA.outdated(), oldB.outdated(), newA.Instance, booting), "v1-a v1-b v2-a"},
		{siteOf("last-of-two.test", 2, oldB.outdated(), newA.Instance, newB.Instance), "v2-a v2-b"},
		{siteOf("first-in-place.test", 3, newA.Instance, oldA.outdated(), oldB.outdated()), "v1-a v1-b v2-a"},
		{siteOf("last-in-place.test", 3, newA.Instance, newB.Instance, oldB.outdated()), "v2-a v2-b"},
		{siteOf("start-page.test", 1, oldSingle.outdated(), newSingle.Instance), "v2-a"},
	}
	f := Front{Sites: []Site{siteOf("boots.test", 1, oldA.outdated(), booting)}}
	for _, tc := range cases {
		f.Sites = append(f.Sites, tc.site)
	}
	front := runFront(t, 17340, 17341, f)
	for _, tc := range cases {
		var visitors sync.WaitGroup
		for _, c := range []*http.Client{front.client(), front.client(), front.oldClient(), front.oldClient()} {
			visitors.Go(func() {
				for n := range 30 {
					url := fmt.Sprintf("https://%s/app-v%d.js", tc.site.Host, 1+n%2)
					if got := visit(c, url); got != "200 script" {
						t.Errorf("%s: got %q", url, got)
					}
				}
			})
		}
		visitors.Wait()
		if got := pagesOf(front.client(), tc.site.Host); got != tc.pages {
			t.Errorf("the pages of %s came from %s, want %s", tc.site.Host, got, tc.pages)
		}
	}

	c := front.client()
	if got := pagesOf(c, "boots.test"); got != "v1-a" {
		t.Errorf("while the new version boots, the pages came from %s", got)
	}
	if got := visit(c, "https://start-page.test/missing.js"); got != "200 v1-a" {
		t.Errorf("a script that no version has: got %q, want the app's answer", got)
	}
	for method, want := range map[string]int64{http.MethodGet: 2, http.MethodPost: 1} {
		got := answer(c, method, "https://one.test/missing", "")
		if count := oldA.misses.Swap(0) + newA.misses.Swap(0); got != "404 no such page\n" || count != want {
			t.Errorf("%s of a missing page arrived %d times, and got %q", method, count, got)
		}
	}
	oldA.server.Close()
	front.awaitNoIdleConnections(t, cases[0].site.backendOf(oldVersion)+"/"+oldA.Name)
	if got := visit(c, "https://one.test/missing"); got != "404 no such page\n" {
		t.Errorf("after the old version has stopped, a missing page got %q", got)
	}
}

// awaitNoIdleConnections waits until HAProxy has seen the end of its connections to BACKEND/INSTANCE. Before that, a
// request may still be sent on one.
func (r *runningFront) awaitNoIdleConnections(t *testing.T, server string) {
	t.Helper()
	poll.Until(t, "the connections to "+server+" have ended", func() error {
		table, err := ask(t.Context(), r.socket, "@1 show servers conn;quit")
		header, _, _ := strings.Cut(strings.TrimPrefix(table, "# "), "\n")
		column := slices.Index(strings.Fields(header), "idle_cur")
		for line := range strings.Lines(table) {
			if row := strings.Fields(line); column > 0 && len(row) > column && instanceOf(row[0]) == server && row[column] == "0" {
				return nil
			}
		}
		return fmt.Errorf("got %q, %v", table, err)
	})
}

// TestReleaseEndsWithoutFailures uses connections from before each reload.
func TestReleaseEndsWithoutFailures(t *testing.T) {
	t.Parallel()
	before, after := startBundledApp(t, "v1-a", false), startBundledApp(t, "v2-a", false)
	with := func(instances ...Instance) Front { return Front{Sites: []Site{siteOf("a.test", 1, instances...)}} }
	front := runFront(t, 17342, 17343, with(before.Instance))
	c := front.oldClient()
	expect := func(path, want string) {
		t.Helper()
		if got := visit(c, "https://a.test"+path); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
	expect("/", "200 v1-a")
	front.reload(t, with(before.outdated(), after.Instance))
	front.awaitPassingOn(t)
	expect("/app-v1.js", "200 script")
	expect("/app-v1.js", "200 script")
	expect("/", "200 v2-a")
	front.reload(t, with(after.Instance))
	expect("/app-v2.js", "200 script")
	expect("/app-v1.js", "404 no such page\n")
}

var successorIsOff = regexp.MustCompile(`\.pool,` + successor + `,.*,MAINT,`)

// awaitPassingOn waits until the process from before the last reload sends its requests to the newest one.
func (r *runningFront) awaitPassingOn(t *testing.T) {
	t.Helper()
	poll.Until(t, "the old process passes requests on", func() error {
		old, err := oldWorkers(t.Context(), r.socket)
		if len(old) == 0 {
			return fmt.Errorf("there is none: %v", err)
		}
		stats, err := old[0].ask(t.Context(), "show stat")
		if err == nil && successorIsOff.MatchString(stats) {
			return fmt.Errorf("its server %s is still off", successor)
		}
		return err
	})
}

// TestSlowVisitorsOutlastAReload connects before a reload, and sends the first request after it. The old process must
// keep the connection, and use the new routes and the new patterns. The reload must not wait for such a connection.
func TestSlowVisitorsOutlastAReload(t *testing.T) {
	t.Parallel()
	keys := api.File{Path: path.Join(path.Dir(ServicesConfig), "keys.acl"), Content: "revoked\n"}
	gate := Admission{Rules: "    http-request deny unless { query -m str -f " + keys.Path + " }\n", Files: []api.File{keys}}
	with := func(app *bundledApp) Front {
		return Front{Sites: []Site{siteOf("a.test", 1, app.Instance)}, Admission: gate}
	}
	before, after := startBundledApp(t, "v1-a", false), startBundledApp(t, "v2-a", false)
	inside := Listener{Service: "a", Address: "127.0.0.1", Port: 17348, HTTP: true, Instances: []Instance{before.Instance}}
	front := runFront(t, 17346, 17347, with(before), inside)
	encryption := front.encryption.Clone()
	encryption.ServerName = "a.test"
	var conns []net.Conn
	for _, address := range []string{front.at["443"], front.at["443"], "127.0.0.1:17348", front.at["443"], "127.0.0.1:17348"} {
		conn, err := net.Dial("tcp", address)
		if err == nil && address == front.at["443"] {
			encrypted := tls.Client(conn, encryption)
			conn, err = encrypted, encrypted.Handshake()
		}
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conns = append(conns, conn)
	}

	expect := func(i int, query, want string) {
		t.Helper()
		connected := func(context.Context, string, string) (net.Conn, error) { return conns[i], nil }
		client := &http.Client{Transport: &http.Transport{DialContext: connected}}
		if got := visit(client, "http://a.test/?"+query); !strings.HasPrefix(got, want) {
			t.Errorf("connection %d got %q, want %q", i+1, got, want)
		}
	}

	front.listeners[0].Instances = []Instance{after.Instance}
	front.reload(t, with(after))
	if err := loaded(t.Context(), front.socket, front.configure(t, with(after)), time.Hour, ReloadTime); err != nil {
		t.Fatal(err)
	}
	expect(3, "revoked", "200 v2-a")
	expect(4, "", "200 v2-a")

	time.Sleep(drainTime) // the slow network
	if err := SetPatterns(t.Context(), front.socket, front.here.Replace(keys.Path), []string{"granted"}); err != nil {
		t.Fatal(err)
	}
	expect(0, "granted", "200 v2-a")
	expect(1, "revoked", "403 ")
	expect(2, "", "200 v2-a")
}

// TestReleaseCountsRequestsOnce checks the metrics, to which both passes could add.
func TestReleaseCountsRequestsOnce(t *testing.T) {
	t.Parallel()
	before, after := startBundledApp(t, "v1-a", false), startBundledApp(t, "v2-a", false)
	front := runFront(t, 17344, 17345, Front{Sites: []Site{siteOf("web.test", 1, before.outdated(), after.Instance)}})
	visit(front.client(), "https://web.test/app-v1.js")
	poll.Until(t, "the proxy has counted one success", func() error {
		var set metric.Set
		var text strings.Builder
		if err := errors.Join(MeasureServices(t.Context(), front.socket, set.Subject()), set.Write(&text)); err != nil {
			return err
		}
		for _, want := range []string{`sessions_total{service="web"} 1`, `"2xx"} 1`, `"3xx"} 0`, `"4xx"} 0`, `"5xx"} 0`} {
			if !strings.Contains(text.String(), want+"\n") {
				return fmt.Errorf("it lacks %s:\n%s", want, &text)
			}
		}
		return nil
	})
}
