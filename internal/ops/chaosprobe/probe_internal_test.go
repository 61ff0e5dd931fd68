package chaosprobe

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
)

func TestDowntime(t *testing.T) {
	t.Parallel()
	var p probe
	at := func(ms int64) time.Time { return time.UnixMilli(ms) }
	for _, r := range []struct {
		begun, ended int64
		err          error
		want         float64
	}{
		{0, 900, nil, 0}, {1000, 1100, io.EOF, 0.1}, {1300, 3300, io.EOF, 2.3},
		{3500, 3600, nil, 2.6}, {3800, 3900, nil, 2.6}, {4000, 5500, nil, 4.1},
	} {
		if p.count(at(r.begun), at(r.ended), r.err); p.DowntimeSeconds != r.want {
			t.Errorf("after %+v, the downtime is %v", r, p.DowntimeSeconds)
		}
	}
	if p.Requests != 6 || p.Failed != 2 || p.failure() != nil {
		t.Errorf("got %+v", p.Result)
	}
}

func listen(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func TestLostWritesAndCleanup(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	l := listen(t)
	k := key{name: "devctl-chaos-own", address: l.Addr().String(), login: redis.Credentials{User: "default", Password: "test"}}
	_, port, _ := net.SplitHostPort(k.address)
	_ = l.Close()
	program.Start(t, "redis-server", "--bind", "127.0.0.1", "--port", port, "--requirepass", "test", "--dir", t.TempDir())
	expect := func(want string, words ...string) {
		poll.Until(t, words[0], func() error {
			if got, err := redis.Ask(ctx, k.address, k.login, nil, words...); fmt.Sprint(got) != want {
				return fmt.Errorf("got %v, %v, want %s", got, err, want)
			}
			return nil
		})
	}
	expect("OK", "SET", "devctl-chaos-other", "kept")
	p := writing("cache", k)
	for range 12 {
		poll.Until(t, "a write", func() error { return p.measure(ctx) })
	}
	expect("1", "PERSIST", k.name) // it would have expired
	expect("2", "SREM", k.name, p.confirmed[1], p.confirmed[10])
	p.finish(ctx, true)
	if got := fmt.Sprint(p.Writes, " ", p.failure()); got != "&{13 2} cache has lost 2 confirmed writes" {
		t.Errorf("got %s", got)
	}
	expect("[devctl-chaos-other]", "KEYS", "*")
}

func TestServiceProbes(t *testing.T) {
	t.Parallel()
	answering := func(status int) func(context.Context) error {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(s.Close)
		return get(s.Client().Transport, s.URL)
	}
	for name, ask := range map[string]func(context.Context) error{
		"a missing page": answering(http.StatusNotFound), "a silent server": connect(listen(t).Addr().String()),
	} {
		if err := ask(t.Context()); err != nil {
			t.Errorf("%s counts as down: %v", name, err)
		}
	}
	closing := listen(t)
	go func() {
		for conn, err := closing.Accept(); err == nil; conn, err = closing.Accept() {
			_ = conn.Close()
		}
	}()
	poll.Until(t, "a closed connection counts as down", func() error {
		if connect(closing.Addr().String())(t.Context()) == nil {
			return io.ErrNoProgress
		}
		return nil
	})

	broken := reading("web", answering(http.StatusServiceUnavailable))
	if broken.begin(t.Context()); !strings.Contains(broken.Skipped, "fails without a fault") {
		t.Errorf("a service that never worked: %+v", broken.Result)
	}
	broken.Skipped = ""
	ctx, cancel := context.WithTimeout(t.Context(), pause)
	defer cancel()
	if broken.finish(ctx, true); !strings.Contains(fmt.Sprint(broken.failure()), "web: it still fails") {
		t.Errorf("a service that did not return: %+v", broken.Result)
	}
}
