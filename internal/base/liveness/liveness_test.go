package liveness_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"devctl/internal/base/liveness"
	"devctl/test/poll"
)

// answers waits until a server is not silent. On a busy machine, one probe may be.
func answers(t *testing.T, what string, probe liveness.Probe) {
	t.Helper()
	poll.Until(t, what, func() error {
		if probe.Silent(t.Context()) {
			return errors.New("it is silent")
		}
		return nil
	})
}

// TestAsk checks that only a server that runs can hang. The agent would otherwise start one that somebody has stopped.
func TestAsk(t *testing.T) {
	t.Parallel()
	sock := filepath.Join(t.TempDir(), "s")
	probe := liveness.Ask("unix", sock, "hello")
	answers(t, "a server that has not started does not hang", probe)
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: sock})
	if err != nil {
		t.Fatal(err)
	}
	if !probe.Silent(t.Context()) {
		t.Error("it does not hang, although it accepts no connection")
	}
	l.SetUnlinkOnClose(false)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	answers(t, "a server that has ended does not hang", probe)
}

func TestHandshake(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(nil)
	defer server.Close()
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	probe := liveness.Handshake(server.Listener.Addr().String(), &tls.Config{})
	if !probe.Silent(t.Context()) {
		t.Error("it does not hang, although it accepts no connection")
	}
	server.StartTLS()
	answers(t, "a server with an unknown certificate does not hang", probe)
}

func TestWatcher(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hangs    func(since time.Duration) bool
		restarts []time.Duration
	}{
		"it answers":                   {func(time.Duration) bool { return false }, nil},
		"it hangs for a minute":        {func(d time.Duration) bool { return d < time.Minute }, nil},
		"it answers from time to time": {func(d time.Duration) bool { return d%(80*time.Second) != 0 }, nil},
		"it hangs":                     {func(time.Duration) bool { return true }, []time.Duration{119 * time.Second, 209 * time.Second}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
				defer cancel()
				begun := time.Now()
				var restarts []time.Duration
				_ = liveness.Watcher{
					Probes: func() map[string]liveness.Probe {
						return map[string]liveness.Probe{
							"starts": func(context.Context) error { return context.DeadlineExceeded },
							"other":  func(context.Context) error { return io.EOF },
							"server": func(ctx context.Context) error {
								if c.hangs(time.Since(begun)) {
									<-ctx.Done()
								}
								return ctx.Err()
							},
						}
					},
					ExpectsAnswer: func(_ context.Context, unit string) bool { return unit != "starts" },
					Restart: func(context.Context, string) error {
						restarts = append(restarts, time.Since(begun))
						return nil
					},
					Log: slog.New(slog.DiscardHandler),
				}.Run(ctx)
				if !slices.Equal(restarts, c.restarts) {
					t.Errorf("it restarts after %v, want %v", restarts, c.restarts)
				}
			})
		})
	}
}
