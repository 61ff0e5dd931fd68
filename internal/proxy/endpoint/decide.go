package endpoint

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/internal/base/backoff"
)

// markInterval is how often a machine checks whether it should hold the address.
const markInterval = 250 * time.Millisecond

// WhileMarked runs hold while marked returns true, until ctx ends. keepalived marks its machine with an address that it
// adds and removes. A notification could get lost while this program restarts, but a mark cannot.
func WhileMarked(ctx context.Context, marked func() (bool, error), hold func(context.Context) error) error {
	for {
		isMarked, err := marked()
		if err != nil {
			return err
		}
		if isMarked {
			if err := holdWhileMarked(ctx, marked, hold); err != nil {
				return err
			}
		}
		if err := backoff.Sleep(ctx, markInterval); err != nil {
			return err
		}
	}
}

var errUnmarked = errors.New("this machine should no longer hold the address")

func holdWhileMarked(ctx context.Context, marked func() (bool, error), hold func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return hold(ctx) })
	g.Go(func() error {
		for {
			if err := backoff.Sleep(ctx, markInterval); err != nil {
				return err
			}
			isMarked, err := marked()
			if err != nil {
				return err
			}
			if !isMarked {
				cancel(errUnmarked)
			}
		}
	})

	if err := g.Wait(); !errors.Is(err, errUnmarked) {
		return err
	}
	return nil
}

const (
	// serveInterval is how often a load balancer is checked.
	serveInterval = 500 * time.Millisecond
	// maxFailedChecks is after how many failures in a row it counts as dead.
	maxFailedChecks = 2
)

var errDead = errors.New("this machine's load balancer does not work")

const (
	// maxRetry is the longest pause before a machine stands for election again.
	maxRetry = 3 * time.Second
	// newcomerTime is longer than it takes to enter the election, and for the leases from before an outage to expire.
	newcomerTime = 15 * time.Second
	// headStart is the time that the holder gets to stand for election again.
	headStart = maxRetry + 2*time.Second
)

// Election calls elected when the election is won, and ends the election when that call returns.
type Election func(ctx context.Context, elected func(context.Context) error) error

var errYielded = errors.New("the machine that has the address may stand for election first")

// HolderFirst lets the machine that has the address return to the election. All machines leave it if etcd or all load balancers
// are slow, and the first one back would take the address. So a machine that wins soon after it has entered steps back once.
// A successor that was already waiting takes over at once.
func (k Keeper) HolderFirst(elect Election) Election {
	return func(ctx context.Context, elected func(context.Context) error) error {
		entered := time.Now()
		err := elect(ctx, func(ctx context.Context) error {
			if time.Since(entered) < newcomerTime {
				if address, err := k.Cloud.Address(ctx); err != nil || address != k.Address {
					return errYielded
				}
			}
			return elected(ctx)
		})
		if !errors.Is(err, errYielded) {
			return err
		}

		if err := backoff.Sleep(ctx, headStart); err != nil {
			return err
		}
		return elect(ctx, elected)
	}
}

// WhileElected takes part in the election while the load balancer of this machine serves. It runs hold while this
// machine is elected, until ctx ends.
//
// Without a quorum of etcd no node is elected, and the address stays where it is.
func WhileElected(ctx context.Context, elect Election, serves func(context.Context) error, hold func(context.Context) error, log *slog.Logger) error {
	retry := backoff.Backoff{Min: 200 * time.Millisecond, Max: maxRetry}
	holdWhileServing := func(ctx context.Context) error {
		if err := serves(ctx); err != nil { // it may have failed while this machine waited
			return fmt.Errorf("%w: %w", errDead, err)
		}
		retry.Reset()

		g, ctx := errgroup.WithContext(ctx)
		g.Go(func() error { return hold(ctx) })
		g.Go(func() error { return watchServing(ctx, serves) })
		return g.Wait()
	}

	var lastError string
	for {
		err := serves(ctx)
		if err == nil {
			err = elect(ctx, holdWhileServing)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}

		if err != nil && err.Error() != lastError {
			log.Warn("not holding the endpoint", "reason", err)
			lastError = err.Error()
		}
		if err := retry.Wait(ctx); err != nil {
			return err
		}
	}
}

// watchServing returns when the load balancer no longer serves.
func watchServing(ctx context.Context, serves func(context.Context) error) error {
	failures := 0
	for {
		if err := backoff.Sleep(ctx, serveInterval); err != nil {
			return err
		}

		err := serves(ctx)
		if err == nil {
			failures = 0
			continue
		}
		failures++
		if failures == maxFailedChecks {
			return fmt.Errorf("%w: %w", errDead, err)
		}
	}
}
