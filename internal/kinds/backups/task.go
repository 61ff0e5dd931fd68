package backups

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/kind"
)

const (
	patience = 2 * time.Minute // how long a task may fail without progress before it counts as failed
	pause    = time.Second     // between two attempts
)

// Work makes one attempt at the leader's task whenever one is due, until ctx ends.
func Work(ctx context.Context, due wake.Signal, log *slog.Logger, step func(context.Context) error) error {
	return due.Serve(ctx, func() { attempt(ctx, log, step) })
}

// attempt does a step, and rests before the next one.
func attempt(ctx context.Context, log *slog.Logger, step func(context.Context) error) {
	if err := step(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, errOvertaken) {
		log.Warn("cannot work on backups, retrying", "error", err)
	}
	_ = backoff.Sleep(ctx, pause) // the caller sees the end of ctx too
}

// Note changes the backup status in etcd. See kind.Store.
func Note(ctx context.Context, store kind.Store, change func(*api.BackupStatus)) error {
	if err := kind.Backups.Change(ctx, store, change); err != nil {
		return fmt.Errorf("store the backup status: %w", err)
	}
	return nil
}

type final struct{ error }

func (f final) Unwrap() error { return f.error }

// Final marks an error that a retry would not change.
func Final(err error) error { return final{err} }

// Attempts remembers a task that keeps failing.
type Attempts struct {
	begun time.Time // start of the task
	keys  int64     // its most progress so far
	since time.Time // when it first failed at that point
}

// fail records a failed attempt. It reports whether the task has made no progress for too long.
func (a *Attempts) fail(t api.BackupTask, now time.Time) bool {
	if !a.begun.Equal(t.Begun) || t.Keys > a.keys {
		*a = Attempts{begun: t.Begun, keys: t.Keys, since: now}
	}
	return now.Sub(a.since) > patience
}

// Conclude records how an attempt ended. The task is done, has failed, or is retried.
func (a *Attempts) Conclude(t *api.BackupTask, err error, now time.Time) {
	if t == nil {
		return
	}
	t.Problem = ""
	if err != nil {
		t.Problem = err.Error()
	}
	if err == nil || errors.As(err, new(final)) || a.fail(*t, time.Now()) {
		t.Ended = now
	}
}
