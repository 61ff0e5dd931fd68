package getaredis

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// fake has one Redis server.
type fake struct {
	off     bool
	err     error // of all methods but Request
	request func(ctx context.Context, caller string) (Server, error)
	deleted atomic.Bool
	ids     chan string // gets that of each request, unless it is nil
	busy    atomic.Bool // it does not say how much memory it uses
}

var (
	expires = time.Now().Add(11*time.Hour + 30*time.Minute).UTC().Truncate(time.Second)
	server  = Server{Address: "198.18.0.10", Port: 30017, Password: "a1b2c3d4e5f6g7h8i9j0"}
	created = `{"IP": "198.18.0.10", "port": "30017", "password": "a1b2c3d4e5f6g7h8i9j0"}`
)

func (f *fake) Limits(context.Context) (*Limits, error) {
	if f.off {
		return nil, nil
	}
	return &Limits{Memory: 5 << 20, Connections: 5, Time: 12 * time.Hour, PerCaller: 6}, f.err
}

func (f *fake) Started(context.Context) (int64, error) { return 1234, f.err }

func (f *fake) Request(ctx context.Context, caller, id string) (Server, error) {
	if f.ids != nil {
		f.ids <- id
	}
	return f.request(ctx, caller)
}

func (f *fake) Usage(_ context.Context, port int, password string) (*Usage, error) {
	if f.deleted.Load() || port != server.Port || password != server.Password {
		return nil, f.err
	}
	usage := Usage{Used: 1 << 20, Memory: 5 << 20, Expires: expires}
	if f.busy.Load() {
		usage.Used = 0
	}
	return &usage, f.err
}

func (f *fake) handler() http.Handler {
	return Handler(f, func(r *http.Request) (string, error) { return r.RemoteAddr, nil })
}

func TestPageWithoutDatabase(t *testing.T) {
	t.Parallel()
	f := &fake{}
	handler := f.handler()
	for _, want := range []string{">1234 Redis instances started", "Get A Redis"} {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), want) {
			t.Errorf("the page has status %d, and must say %q", w.Code, want)
		}
		f.err = errors.New("etcd is down")
	}
}

func TestAPI(t *testing.T) {
	t.Parallel()
	const text = "text/plain; charset=utf-8"
	answer := func(err error) *fake {
		return &fake{request: func(_ context.Context, caller string) (Server, error) {
			if caller != "192.0.2.1:1234" {
				t.Errorf("the caller is %q", caller)
			}
			return server, err
		}}
	}
	for _, test := range []struct {
		name, method, path, password string
		servers                      *fake
		code                         int
		mediaType, body              string
	}{
		{"create", "POST", "/instance", "", answer(nil), 200, text, created},
		{"the caller has its maximum", "POST", "/instance", "", answer(ErrCallerLimit), 403, text, "Instances limit per IP reached"},
		{"no room", "POST", "/instance", "", answer(ErrNoRoom), 500, text, "Cannot schedule container."},
		{"another error", "POST", "/instance", "", answer(errors.New("etcd is down")), 500, text, "etcd is down"},
		{"create while the page is off", "POST", "/instance", "", &fake{off: true}, 404, text, "404 page not found\n"},
		{"page while it is off", "GET", "/", "", &fake{off: true}, 404, text, "404 page not found\n"},
		{"page with an error", "GET", "/", "", &fake{err: errors.New("etcd is down")}, 500, text, "etcd is down"},
		{"another page", "GET", "/other", "", &fake{}, 404, text, "404 page not found\n"},
		{"list", "GET", "/instance", "", &fake{}, 405, text, "Method Not Allowed\n"},
		{"usage", "GET", "/instance/30017", server.Password, &fake{}, 200, "application/json", `{"used":1048576,"memory":5242880,"expires":"` + expires.Format(time.RFC3339) + "\"}\n"},
		{"usage with an error", "GET", "/instance/30017", server.Password, &fake{err: errors.New("etcd is down")}, 500, text, "etcd is down"},
		{"usage without a password", "GET", "/instance/30017", "", &fake{}, 404, text, "404 page not found\n"},
		{"usage with a wrong password", "GET", "/instance/30017", "guessed", &fake{}, 404, text, "404 page not found\n"},
		{"usage of another server", "GET", "/instance/30018", server.Password, &fake{}, 404, text, "404 page not found\n"},
		{"usage of a name", "GET", "/instance/cache", server.Password, &fake{}, 404, text, "404 page not found\n"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			r, w := httptest.NewRequest(test.method, test.path, nil), httptest.NewRecorder()
			if test.password != "" {
				r.SetBasicAuth("default", test.password)
			}
			test.servers.handler().ServeHTTP(w, r)
			if w.Code != test.code || w.Header().Get("Content-Type") != test.mediaType || w.Body.String() != test.body {
				t.Errorf("got %d, %s, %q\nwant %d, %s, %q", w.Code, w.Header().Get("Content-Type"), w.Body, test.code, test.mediaType, test.body)
			}
		})
	}
}

func TestLifetime(t *testing.T) {
	t.Parallel()
	for lifetime, want := range map[time.Duration]string{
		12 * time.Hour: "12 hours", time.Hour: "1 hour", 90 * time.Minute: "90 minutes", time.Minute: "1 minute",
	} {
		if got := (Limits{Time: lifetime}).Lifetime(); got != want {
			t.Errorf("%v is %q, want %q", lifetime, got, want)
		}
	}
}
