package ops

import (
	"context"
	"time"
)

// abandonAfter lets usual work finish, which a command may need while it cleans up.
const abandonAfter = time.Second

// Abandonable runs work that cannot be cancelled and has nothing to clean up, such as a computation or a read from the
// terminal. Soon after interrupted is closed, it returns context.Canceled. The work then continues until devctl exits, so
// the caller must not use what it writes.
func Abandonable(interrupted <-chan struct{}, work func() error) error {
	done := make(chan error, 1)
	go func() { done <- work() }()

	select {
	case err := <-done:
		return err
	case <-interrupted:
	}

	select {
	case err := <-done:
		return err
	case <-time.After(abandonAfter):
		return context.Canceled
	}
}
