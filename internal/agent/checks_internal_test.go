package agent

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
)

func where(t *testing.T, server *httptest.Server) (host string, port int) {
	host, text, err := net.SplitHostPort(server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if port, err = strconv.Atoi(text); err != nil {
		t.Fatal(err)
	}
	return host, port
}

// TestChecks follows an instance that starts slowly, fails and comes back.
func TestChecks(t *testing.T) {
	t.Parallel()
	var works atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !works.Load() {
			http.Error(w, "not now", http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(server.Close)
	host, port := where(t, server)
	restarted := make(chan string, 10)
	c := &checks{address: host, log: slog.New(slog.NewTextHandler(io.Discard, nil)), restart: func(_ context.Context, unit string) error {
		restarted <- unit
		return nil
	}}
	var paused atomic.Int32 // how many more checks find it so
	c.expectsAnswer = func(context.Context, string) bool { return paused.Add(-1) < 0 }
	const unit = "app-web-1.service"
	running := unitState{Known: true, Active: "active", Sub: "running"}
	becomes := func(want, problem string) {
		t.Helper()
		poll.Until(t, "the unit is "+want, func() error {
			if s, why := c.judge(unit, running); s.Active != want || !strings.Contains(why, problem) {
				return fmt.Errorf("it is %s: %s", s.Active, why)
			}
			return nil
		})
	}
	assigned := map[string]api.Assignment{unit: {Hash: "1", Check: &api.URLCheck{Port: port, Path: "/", Interval: 10 * time.Millisecond, Tolerance: 3}}, "other.service": {}}
	c.follow(t.Context(), assigned)
	if s, why := c.judge(unit, running); s.Active == "active" || why == "" {
		t.Errorf("before it has worked, it is %s: %s", s.Active, why)
	}
	becomes("failed", "503")
	if len(restarted) > 0 {
		t.Error("an instance that has never worked was started again")
	}
	works.Store(true)
	becomes("active", "")
	paused.Store(10)
	works.Store(false)
	if got := <-restarted; got != unit || paused.Load() >= 0 {
		t.Errorf("%s was started again, %d checks before the end of its backup", got, paused.Load())
	}
	becomes("failed", "503")
	works.Store(true)
	becomes("active", "")
	works.Store(false)
	if s, _ := c.judge(unit, unitState{Active: "active", Job: "restart"}); s.Job != "restart" {
		t.Errorf("a unit that starts again is %+v", s)
	}
	if s, _ := c.judge(unit, running); s.Active == "active" {
		t.Error("the answer of the old container counts for the new one")
	}
	c.follow(t.Context(), nil)
	works.Store(true)
	c.follow(t.Context(), assigned) // as after a restart of the agent
	if s, why := c.judge(unit, running); s.Active != "active" {
		t.Errorf("an instance that works is %s at first: %s", s.Active, why)
	}
	c.follow(t.Context(), nil)
	if s, _ := c.judge(unit, running); s != running || len(c.all) > 0 {
		t.Errorf("after the check: %+v, %v", s, c.all)
	}
}

func TestRestartsUntilItWorks(t *testing.T) {
	t.Parallel()
	c, k, begun := &checks{}, &checked{Tolerance: 2}, time.Now()
	c.note(k, begun, nil)
	var restarts []int
	for minute := range 20 {
		if again, _ := c.note(k, begun.Add(time.Duration(minute)*time.Minute), io.EOF); again {
			restarts = append(restarts, minute)
		}
	}
	if want := []int{1, 4, 9, 18}; !slices.Equal(restarts, want) {
		t.Errorf("it starts again after %v minutes, want %v", restarts, want)
	}
}

func TestHangsAfterACrash(t *testing.T) {
	t.Parallel()
	k := &checked{Tolerance: 1, healthy: true}
	c := &checks{all: map[string]*checked{"app-web-1.service": k}}
	c.judge("app-web-1.service", unitState{Active: "activating"})
	if again, _ := c.note(k, time.Now().Add(2*minGrace), io.EOF); !again {
		t.Error("it never starts again")
	}
}

// TestLateAnswer lets the old container answer after its unit was started again. The new one must still pass its own check.
func TestLateAnswer(t *testing.T) {
	t.Parallel()
	asked, answer := make(chan struct{}), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case asked <- struct{}{}:
		case <-r.Context().Done():
		}
		select {
		case <-answer:
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(server.Close)
	host, port := where(t, server)
	const unit = "app-web-1.service"
	c := &checks{address: host, expectsAnswer: func(context.Context, string) bool { return true }}
	c.begin(t.Context(), map[string]api.Assignment{unit: {Hash: "1", Check: &api.URLCheck{Port: port, Path: "/", Interval: time.Millisecond, Tolerance: 3}}})
	<-asked
	c.judge(unit, unitState{Active: "active", Job: "restart"})
	answer <- struct{}{}
	<-asked // so the first answer was handled
	if s, _ := c.judge(unit, unitState{Active: "active", Sub: "running"}); s.Active == "active" {
		t.Error("the new container counts as healthy")
	}
}

// TestCheckOfPickyApp has an app that refuses other hosts, and redirects plain HTTP.
func TestCheckOfPickyApp(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/host" && r.Host != "a.test":
			w.WriteHeader(http.StatusBadRequest)
		case r.Header.Get("X-Forwarded-Proto") != "https":
			http.Redirect(w, r, "https://"+r.Host, http.StatusMovedPermanently)
		}
	}))
	t.Cleanup(server.Close)
	address, port := where(t, server)
	const advice = ". To ask with its host and HTTPS, as visitors do, write check: "
	for _, c := range []struct {
		path, host string
		sitePorts  []int
		want       string
	}{
		{"/host", "a.test", []int{80}, "<nil>"},
		{"/host", "b.test", []int{80}, "GET /host with Host b.test: 400 Bad Request"},
		{"/host", "", nil, "GET /host with Host 127.0.0.1: 400 Bad Request"},
		{"/host", "", []int{80}, "GET /host with Host 127.0.0.1: 400 Bad Request" + advice + `{path: "/host"}`},
		{"/", "", []int{80}, `GET / with Host 127.0.0.1: 301 Moved Permanently to "https://127.0.0.1"` + advice + `{path: "/"}`},
	} {
		a := api.Assignment{
			Check:    &api.URLCheck{Port: port, Path: c.path, Host: c.host},
			Instance: &api.Instance{Ports: map[int]int{80: port}, SitePorts: c.sitePorts},
		}
		k := checked{URLCheck: *a.Check, ofSite: checksSite(a)}
		if got := fmt.Sprint(k.fetch(t.Context(), address)); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}
