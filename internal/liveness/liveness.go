package haproxy

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"syscall"
	"time"

	"devctl/internal/api"
	"devctl/units"
)

// HAProxy hangs if it has not answered maxMisses questions in a row. That takes 90 s, because a restart ends all connections.
// Counting questions instead of time spares a machine that was frozen.
const (
	watchPause = 5 * time.Second
	maxMisses  = 18
)

// Watch restarts the unit of one of a node's two HAProxies if it hangs, until ctx ends.
func Watch(ctx context.Context, unit string, restart func(ctx context.Context, unit string) error, log *slog.Logger) {
	sock, question := Socket, "show info"
	if unit == units.ServicesProxyName {
		sock, question = api.ServicesProxySocket, "@1 show info;quit"
	}
	tick := time.NewTicker(watchPause)
	defer tick.Stop()
	for misses := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if !silent(ctx, sock, question) {
			misses = 0
		} else if misses++; misses%maxMisses == 0 {
			log.Warn("HAProxy does not answer, restarting it", "unit", unit, "error", restart(ctx, unit))
		}
	}
}

// silent reports whether HAProxy runs, and does not answer.
func silent(ctx context.Context, sock, question string) bool {
	_, err := ask(ctx, sock, question)
	return err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ECONNREFUSED)
}
