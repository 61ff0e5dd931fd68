// Package filelock waits for the lock of a file.
package filelock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"devctl/internal/base/backoff"
)

// Take waits for the only lock on a file, which it takes over. An error of busy ends the wait.
func Take(ctx context.Context, file *os.File, what string, busy func() error) (unlock func(), err error) {
	unlock = func() { _ = file.Close() }
	for err == nil {
		err = unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return unlock, nil
		}
		if errors.Is(err, unix.EWOULDBLOCK) {
			_ = backoff.Sleep(ctx, 100*time.Millisecond)
			err = cmp.Or(ctx.Err(), busy())
		}
	}
	unlock()
	return nil, fmt.Errorf("lock %s: %w", what, err)
}
