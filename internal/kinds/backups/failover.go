package backups

import (
	"context"
	"errors"
	"time"
)

// failoverTime is how long the other parts of a backup wait for a database whose primary may be changing.
const failoverTime = 15 * time.Second

type lasting struct{ error }

func (l lasting) Unwrap() error { return l.error }

// Lasting marks an error that a short wait does not end.
func Lasting(err error) error { return lasting{err} }

// ThroughFailover repeats try until it succeeds, or a failover would be done. It returns the last error. after is time.After.
func ThroughFailover(ctx context.Context, after func(time.Duration) <-chan time.Time, try func() error) error {
	err := try()
	if err == nil {
		return nil
	}

	late := after(failoverTime)
	for err != nil && !errors.As(err, new(lasting)) {
		select {
		case <-ctx.Done():
			return err
		case <-late:
			return err
		case <-after(pause):
			err = try()
		}
	}
	return err
}
