// Package filelock locks files among processes. A lock ends when its file is closed, also by the end of the process.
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

// ErrHeld means that another process has a lock.
var ErrHeld = errors.New("another process has its lock")

// Try takes the only lock on a file, or returns ErrHeld.
func Try(file *os.File) error { return try(file, unix.LOCK_EX) }

// TryShare is Share, but returns ErrHeld instead of waiting.
func TryShare(file *os.File) error { return try(file, unix.LOCK_SH) }

func try(file *os.File, how int) error {
	err := unix.Flock(int(file.Fd()), how|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return ErrHeld
	}
	return err
}

// Take waits for the only lock on a file, which it takes over. An error of busy, which may be nil, ends the wait.
func Take(ctx context.Context, file *os.File, what string, busy func() error) (unlock func(), err error) {
	for err == nil {
		err = Try(file)
		if err == nil {
			return func() { Release(file) }, nil
		}
		if errors.Is(err, ErrHeld) {
			err = backoff.Sleep(ctx, 100*time.Millisecond)
		}
		if err == nil && busy != nil {
			err = busy()
		}
	}
	_ = file.Close() // nothing was written
	return nil, fmt.Errorf("lock %s: %w", what, cmp.Or(ctx.Err(), err))
}

// Share waits for a lock that only keeps Try and Take out.
func Share(file *os.File) error { return unix.Flock(int(file.Fd()), unix.LOCK_SH) }

// Release ends the lock, and closes the file. A child process that is just starting may still have the file open.
func Release(file *os.File) {
	_ = unix.Flock(int(file.Fd()), unix.LOCK_UN) // closing ends it too
	_ = file.Close()
}
