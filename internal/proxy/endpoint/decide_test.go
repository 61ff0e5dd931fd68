package endpoint

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

// seat is an election that the first candidate wins.
type seat chan struct{}

func (s seat) elect(ctx context.Context, elected func(context.Context) error) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case s <- struct{}{}:
	}
	defer func() { <-s }()
	return elected(ctx)
}

// TestWhoIsElected lets the load balancers of the holder and of another machine fail, from one second to another.
func TestWhoIsElected(t *testing.T) {
	t.Parallel()
	type outage struct{ from, to float64 }
	for name, tc := range map[string]struct {
		holder, other outage
		look          time.Duration
		moves         int
	}{
		"the holder fails":                   {outage{60, 999}, outage{}, 62 * time.Second, 1},
		"both fail":                          {outage{60, 999}, outage{60, 999}, 2 * time.Minute, 0},
		"both fail, and the other is faster": {outage{60, 91}, outage{60, 90}, 2 * time.Minute, 0},
		"both fail, and the other returns":   {outage{60, 999}, outage{60, 90}, 2 * time.Minute, 1},
		"the holder starts later":            {outage{0, 1}, outage{}, 2 * time.Minute, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start, election := time.Now(), make(seat, 1)
				run := func(cloud Cloud, down outage) *holding {
					serves := func(context.Context) error {
						if now := time.Since(start).Seconds(); now >= down.from && now < down.to {
							return errors.New("no answer")
						}
						return nil
					}
					h, elect := &holding{}, Keeper{Address: address, Cloud: cloud}.HolderFirst(election.elect)
					go func() { _ = WhileElected(t.Context(), elect, serves, h.hold, slog.New(slog.DiscardHandler)) }()
					return h
				}
				run(&fakeCloud{arrives: start}, tc.holder)
				other := run(&fakeCloud{}, tc.other)
				time.Sleep(tc.look)
				other.is(t, "the other machine", tc.moves > 0, tc.moves)
			})
		})
	}
}
