// Package backoff spaces out retries. The delay grows with every failure, and is random so that machines do not retry
// in step.
package backoff

import (
	"context"
	"math/rand/v2"
	"time"
)

// Backoff counts the failures of one operation. The zero value starts at 100 ms and grows to 5 s.
type Backoff struct {
	Min time.Duration
	Max time.Duration
	// Random returns a number in [0, 1); nil means math/rand.
	Random func() float64

	failures int
}

// Next returns how long to wait after one more failure. The time is random, in the upper half of a span that doubles
// with every failure, up to Max.
func (b *Backoff) Next() time.Duration {
	span, limit := b.Min, b.Max
	if span <= 0 {
		span = 100 * time.Millisecond
	}
	if limit <= 0 {
		limit = 5 * time.Second
	}
	for range b.failures {
		if span *= 2; span >= limit {
			break
		}
	}
	b.failures++
	random := b.Random
	if random == nil {
		random = rand.Float64
	}
	span = min(span, limit)
	return span/2 + time.Duration(random()*float64(span/2))
}

// Reset forgets all failures. Call it when the operation has succeeded.
func (b *Backoff) Reset() { b.failures = 0 }

// Wait waits for Next. If ctx ends first, it returns the cause.
func (b *Backoff) Wait(ctx context.Context) error { return Sleep(ctx, b.Next()) }

// Sleep waits for d. If ctx ends first, it returns the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-t.C:
		return nil
	}
}

// Ticks yields after each interval, until ctx ends.
func Ticks(ctx context.Context, interval time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			if !yield() {
				return
			}
		}
	}
}
