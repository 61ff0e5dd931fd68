// Package wake lets a loop sleep until there is work for it.
package wake

import (
	"context"
	"time"
)

// Signal holds at most one request. Requests that arrive while the loop is busy cause one more round.
type Signal chan struct{}

// New returns a signal without a request.
func New() Signal { return make(Signal, 1) }

// Send asks for a round. It never blocks.
func (s Signal) Send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Wait returns after a request, after the time limit, or when ctx ends.
func (s Signal) Wait(ctx context.Context, limit time.Duration) {
	select {
	case <-ctx.Done():
	case <-s:
	case <-time.After(limit):
	}
}

// Serve calls round after each request until ctx ends, and returns the cause.
func (s Signal) Serve(ctx context.Context, round func()) error {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-s:
			round()
		}
	}
	return context.Cause(ctx)
}
