// Package liveness finds servers that hang, and restarts them. systemd only notices those that end.
package liveness

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/internal/base/backoff"
)

// A server hangs if it was silent maxMisses times in a row. The limit is long, 90 s, because a restart closes all connections.
// Counting probes instead of time spares a machine that was frozen.
const (
	pause     = 5 * time.Second
	timeout   = 4 * time.Second
	maxMisses = 18
	// calm is the number of pauses between two probes of a server that answers. A node may have hundreds of them.
	calm = 6
	// parallel is how many probes run at once.
	parallel = 16
)

// Probe talks to a server until it answers or ctx ends.
type Probe func(ctx context.Context) error

// Ask returns a probe that sends a question. Any answer will do.
func Ask(network, address, question string) Probe {
	return func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return err
		}
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
		if _, err := io.WriteString(conn, question); err != nil {
			return err
		}
		_, err = conn.Read(make([]byte, 1))
		return err
	}
}

// Handshake returns a probe for a server with TLS.
func Handshake(address string, config *tls.Config) Probe {
	return func(ctx context.Context) error {
		conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", address)
		if err == nil {
			err = conn.Close()
		}
		return err
	}
}

// Silent reports whether the server runs, and does not answer. A server that refuses or reports an error does not hang.
func (p Probe) Silent(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := p(ctx)
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) ||
		errors.Is(err, syscall.EAGAIN) // too many clients wait at a Unix socket
}

// Watcher restarts the units of servers that hang.
type Watcher struct {
	Probes func() map[string]Probe // by unit
	// ExpectsAnswer reports whether the server of a unit should answer now. Otherwise its silence does not count.
	ExpectsAnswer func(ctx context.Context, unit string) bool
	Restart       func(ctx context.Context, unit string) error
	Log           *slog.Logger
}

// Run watches until ctx ends, and returns the cause.
func (w Watcher) Run(ctx context.Context) error {
	var misses map[string]int
	round := 0
	for range backoff.Ticks(ctx, pause) {
		round++
		if all := round%calm == 0; all || len(misses) > 0 {
			misses = w.probe(ctx, misses, all)
		}
	}
	return context.Cause(ctx)
}

// probe probes all servers, or those that were silent. before and after count for each unit how often it was silent in a row.
func (w Watcher) probe(ctx context.Context, before map[string]int, all bool) (after map[string]int) {
	after = map[string]int{}
	var mu sync.Mutex
	var probes errgroup.Group
	probes.SetLimit(parallel)
	for unit, probe := range w.Probes() {
		if !all && before[unit] == 0 {
			continue
		}
		probes.Go(func() error {
			if probe.Silent(ctx) && w.ExpectsAnswer(ctx, unit) {
				mu.Lock()
				defer mu.Unlock()
				after[unit] = before[unit] + 1
			}
			return nil
		})
	}
	_ = probes.Wait() // none fails
	for unit, misses := range after {
		if misses%maxMisses != 0 {
			continue
		}
		w.Log.Warn("a server does not answer, restarting it", "unit", unit)
		if err := w.Restart(ctx, unit); err != nil {
			w.Log.Warn("cannot restart a server that does not answer", "unit", unit, "error", err)
		}
	}
	return after
}
