// Package periodic repeats the checks of a controller.
package periodic

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"devctl/internal/base/backoff"
)

// Job is a check that is repeated. A failure does not end it.
type Job struct {
	Goal     string // completes "cannot" in the log
	Interval time.Duration
	Check    func(context.Context) error
}

// Run checks after each interval until ctx ends, and returns the cause.
func (j Job) Run(ctx context.Context, log *slog.Logger) error {
	for range backoff.Ticks(ctx, j.Interval) {
		if err := j.Check(ctx); err != nil && ctx.Err() == nil {
			log.Warn("cannot "+j.Goal+", retrying", "error", err)
		}
	}
	return context.Cause(ctx)
}

// LongGone records one check. It returns what was absent in at least as many checks in a row as its grace says.
func LongGone[T comparable](absent []T, absences map[T]int, grace func(T) int) []T {
	maps.DeleteFunc(absences, func(known T, _ int) bool { return !slices.Contains(absent, known) })
	var gone []T
	for _, a := range absent {
		if absences[a]++; absences[a] >= grace(a) {
			gone = append(gone, a)
		}
	}
	return gone
}
