package haproxy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"devctl/internal/base/backoff"
)

// drainTime is how long requests of the old configuration may take before they no longer hold up a change.
const drainTime = 3 * time.Second

// passOnTime is when an old worker has enabled its successor, see waiting.lua. Its idle connections then lead there.
const passOnTime = 300 * time.Millisecond

// ReloadTime is how long a proxy may answer from its old worker after the signal to reload. Then it has ignored the signal.
const ReloadTime = 10 * time.Second

// ErrOtherConfig means that a proxy has not loaded the settings in its file.
var ErrOtherConfig = errors.New("its worker has another configuration")

// Loaded waits until the proxy works with its latest configuration, and only with this one. After a reload, this takes
// a moment: the old workers still lead to instances that are about to end.
//
// It fails if the proxy needs another signal. One that is silent needs none: it reads its file, and would start again.
func (p Proxy) Loaded(ctx context.Context) error {
	text, err := os.ReadFile(p.Config())
	if err != nil {
		return fmt.Errorf("read the proxy's configuration: %w", err)
	}
	if p == DatabaseProxy { // its connections last, and the other proxy's reload waits for this one
		return loaded(ctx, p.Socket(), string(text), 0, ReloadTime)
	}
	return loaded(ctx, p.Socket(), string(text), drainTime, ReloadTime)
}

// loaded does the work of Loaded. sock is the socket of HAProxy's master process.
func loaded(ctx context.Context, sock, config string, drain, reload time.Duration) error {
	want := ConfigID(config)
	unchanged := time.Now() // since then, each answer has named another configuration
	var since time.Time     // the old workers accept no connections
	for {
		connected, err := switched(ctx, sock, want)
		switch {
		case err == nil && since.IsZero():
			since = time.Now()
		case err != nil:
			since = time.Time{}
		}
		if err == nil && drained(ctx, connected, time.Since(since), drain) {
			return nil
		}

		if !errors.Is(err, ErrOtherConfig) {
			unchanged = time.Now()
		} else if time.Since(unchanged) >= reload {
			return fmt.Errorf("HAProxy has not loaded its new configuration: %w", err)
		}

		if backoff.Sleep(ctx, 50*time.Millisecond) != nil {
			return errors.Join(fmt.Errorf("HAProxy has not loaded its new configuration: %w", context.Cause(ctx)), err)
		}
	}
}

// drained reports whether the old workers with connections no longer hold up a change.
func drained(ctx context.Context, connected []worker, waited, limit time.Duration) bool {
	if len(connected) == 0 || waited >= limit {
		return true
	}
	if waited < passOnTime {
		return false
	}
	busy, err := hasSession(ctx, connected, func(session) bool { return true })
	return err == nil && !busy
}

// switched returns an error unless only a worker with the wanted configuration accepts connections. It returns the old
// ones that still have connections.
func switched(ctx context.Context, sock, want string) (connected []worker, err error) {
	info, err := ask(ctx, sock, "@1 show info;quit")
	if err != nil {
		return nil, err
	}
	if loadedID(info) != want {
		return nil, ErrOtherConfig
	}

	old, err := oldWorkers(ctx, sock)
	if err != nil {
		return nil, err
	}
	for _, w := range old {
		info, err := w.ask(ctx, "show info")
		switch {
		case err != nil || !strings.Contains(info, "\nStopping: "): // it has ended
		case !strings.Contains(info, "\nStopping: 1\n"):
			return nil, fmt.Errorf("the old worker %s still accepts connections", w.pid)
		case !strings.Contains(info, "\nCurrConns: 0\n"):
			connected = append(connected, w)
		}
	}
	return connected, nil
}
