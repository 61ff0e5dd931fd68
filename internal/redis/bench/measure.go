package bench

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"
)

// measure lets all clients repeat a command for a time, each at least once. If one fails, all stop.
func measure(ctx context.Context, clients []*client, command Command, size Size, duration time.Duration) (Result, error) {
	start := time.Now()
	seen := newTally(start)
	all, ctx := errgroup.WithContext(ctx)
	for _, c := range clients {
		all.Go(func() error {
			c.allow(duration + answerTimeout)
			// A request that has begun may finish. Otherwise, its key could arrive after the keys are deleted.
			stop := context.AfterFunc(ctx, func() { c.allow(lastAnswer) })
			defer stop()
			for ctx.Err() == nil {
				begun := time.Since(start)
				err := c.do(command)
				ended := time.Since(start)
				seen.add(begun, ended, err != nil)
				if err == nil && command == Set {
					err = c.awaitReplicas()
				}
				if err != nil || ended >= duration || command == Set && c.written >= c.maxWrites {
					return err
				}
			}
			return nil
		})
	}
	err := all.Wait()
	return seen.result(command, size, len(clients)), err
}

// together does the work for all items at the same time, and returns the first error.
func together[T any](items []T, work func(T) error) error {
	var all errgroup.Group
	for _, item := range items {
		all.Go(func() error { return work(item) })
	}
	return all.Wait()
}
