package readiness

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
	"devctl/units"
)

// serving returns a version of web whose front page has a status. With 0, it closes the connection.
func serving(t *testing.T, hash string, status *atomic.Int32) api.Assignment {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case status.Load() == 0:
			panic(http.ErrAbortHandler)
		case r.Host != "shop.test" || r.URL.Path != "/shop":
			w.WriteHeader(http.StatusBadRequest)
		default:
			w.WriteHeader(int(status.Load()))
		}
	}))
	t.Cleanup(app.Close)
	return api.Assignment{Unit: "app-web-1.service", Service: "web", Hash: hash, Instance: &api.Instance{
		Number: 1, Ports: map[int]int{80: app.Listener.Addr().(*net.TCPAddr).Port}, SitePorts: []int{80},
		FrontPage: api.Site{Host: "shop.test", Path: "/shop", Port: 80},
	}}
}

func loopback(t *testing.T) Machine {
	return Machine{Crashes: Crashes(t.TempDir()), Address: "127.0.0.1"}
}

func byUnit(all ...api.Assignment) map[string]api.Assignment {
	out := map[string]api.Assignment{}
	for _, a := range all {
		out[a.Unit] = a
	}
	return out
}

func awaitState(t *testing.T, w *Watcher, a api.Assignment, want string) {
	t.Helper()
	poll.Until(t, "the instance is "+want, func() error {
		u := w.withFrontPage(t.Context(), a, running, time.Now())
		if got := fmt.Sprint(u.Active, " ", u.Cause); !strings.HasPrefix(got, want) {
			return errors.New(got)
		}
		return nil
	})
}

func TestNewVersionMustAnswerAsWellAsTheOld(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		old, next   int32
		startsFirst bool
		want        string
	}{
		"it works":              {old: 200, next: 200, want: "active"},
		"it has no front page":  {old: 200, next: 404, want: "active"},
		"it needs a login":      {old: 401, next: 401, want: "active"},
		"it failed before":      {old: 500, next: 500, want: "active"},
		"it never spoke HTTP":   {want: "active"},
		"it breaks":             {old: 200, next: 500, want: "failed web answers GET /shop with status 500, and its old version with 200"},
		"an API breaks":         {old: 404, next: 500, want: "failed"},
		"it breaks next to it":  {old: 200, next: 500, startsFirst: true, want: "failed"},
		"it still boots":        {old: 200, next: 503, want: "activating web answers GET /shop with status 503"},
		"it closes connections": {old: 200, want: "activating web has not answered"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var oldStatus, nextStatus atomic.Int32
			oldStatus.Store(tc.old)
			nextStatus.Store(tc.next)
			old, next := serving(t, "1", &oldStatus), serving(t, "2", &nextStatus)
			if tc.startsFirst {
				next.Unit = "app-web-1-b.service"
			}

			w := New(loopback(t))
			w.Follow(t.Context(), byUnit(old), byUnit(old, next))
			awaitState(t, w, next, tc.want)

			nextStatus.Store(http.StatusOK)
			awaitState(t, w, next, "active")
		})
	}
}

func TestFirstVersionIsReadyWithAnyAnswer(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		status  int32
		checked bool
		want    string
	}{
		"it works":             {status: 200, want: "running"},
		"it has no front page": {status: 404, want: "running"},
		"it needs a login":     {status: 401, want: "running"},
		"it still boots":       {status: 503, want: "running"},
		"its check passes":     {status: 500, checked: true, want: "running"},
		"it is broken":         {status: 500, want: api.SubError},
	} {
		var status atomic.Int32
		status.Store(tc.status)
		first := serving(t, "1", &status)
		if tc.checked {
			first.Instance.ReadyPorts = first.Instance.Ports
		}

		w := New(loopback(t))
		w.Follow(t.Context(), byUnit(), byUnit(first))
		b := &boot{started: noon}
		now := noon
		// look returns the status after one more request has ended.
		look := func() api.UnitStatus {
			now = now.Add(errorPause)
			w.withFirstAnswer(t.Context(), first, b, running, now)
			if b.page.last != nil {
				<-b.page.last.done
			}
			return w.withFirstAnswer(t.Context(), first, b, w.withFrontPage(t.Context(), first, running, now), now)
		}

		if u := look(); !u.Ready() || u.Sub != tc.want || (u.Cause != "") != (tc.want == api.SubError) {
			t.Errorf("%s: got %+v", name, u)
		}
		status.Store(http.StatusOK)
		if u := look(); u != running {
			t.Errorf("%s: after its repair, got %+v", name, u)
		}
	}
}

func TestOldAnswerOutlivesItsInstance(t *testing.T) {
	t.Parallel()
	for name, release := range map[string]func(ctx context.Context, m Machine, old, next api.Assignment, stop func()) *Watcher{
		"the agent restarts": func(ctx context.Context, m Machine, old, next api.Assignment, stop func()) *Watcher {
			New(m).Follow(ctx, byUnit(old), byUnit(next))
			stop()
			w := New(m)
			w.Follow(ctx, nil, byUnit(next))
			return w
		},
		"it is halted first": func(ctx context.Context, m Machine, old, next api.Assignment, stop func()) *Watcher {
			halted := old
			halted.Hash = "halted"
			halted.Text = units.Halt("[Unit]\n[Service]\n")
			w := New(m)
			w.Follow(ctx, byUnit(old), byUnit(halted))
			stop()
			w.Follow(ctx, byUnit(halted), byUnit())
			w.Follow(ctx, byUnit(), byUnit(next))
			return w
		},
		"it is on another node": func(ctx context.Context, m Machine, old, next api.Assignment, _ func()) *Watcher {
			next.Instance.Predecessor = netip.AddrPortFrom(netip.MustParseAddr(m.Address), uint16(old.Instance.Ports[80]))
			w := New(m)
			w.Follow(ctx, byUnit(), byUnit(next))
			return w
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var oldStatus, nextStatus atomic.Int32
			oldStatus.Store(http.StatusOK)
			nextStatus.Store(http.StatusInternalServerError)
			m, next := loopback(t), serving(t, "2", &nextStatus)

			w := release(t.Context(), m, serving(t, "1", &oldStatus), next, func() { oldStatus.Store(0) })
			awaitState(t, w, next, "failed")
			nextStatus.Store(http.StatusOK)
			awaitState(t, w, next, "active")

			nextStatus.Store(http.StatusInternalServerError)
			w = New(m)
			w.Follow(t.Context(), nil, byUnit(next))
			if u := w.withFrontPage(t.Context(), next, running, time.Now()); u != running {
				t.Errorf("a version that has passed is on trial again: %+v", u)
			}
		})
	}
}
