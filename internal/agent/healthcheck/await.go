package healthcheck

import (
	"context"
	"errors"
	"time"

	"devctl/internal/base/backoff"
	"devctl/units"
)

const (
	// lookPause is how often a new container is asked for its listeners.
	lookPause = 10 * time.Millisecond

	// The time between two checks of a new container, without a start_interval.
	minPause = 20 * time.Millisecond
	maxPause = 500 * time.Millisecond

	// How long the first check waits for a listener. These are Docker's defaults for start_interval and interval.
	firstWait       = 5 * time.Second
	serverFirstWait = 30 * time.Second
)

// await returns when a new container has passed its check. It checks at once when the container opens a port.
func (i *instance) await(ctx context.Context) error {
	err := i.checkUntilPassed(ctx)

	// If this process ended first, systemd would stop the container's monitor, and lose the program's exit code.
	for errors.Is(err, errEnded) && i.container.monitored() {
		if err := backoff.Sleep(ctx, lookPause); err != nil {
			return err
		}
	}
	return err
}

func (i *instance) checkUntilPassed(ctx context.Context) error {
	started := time.Now()
	i.record.Started = started
	pace := pace{health: i.health, started: started, changed: started}
	ports := portWatch{container: i.container}
	next := started.Add(pace.first())
	noted := started

	for {
		opened, err := ports.await(ctx, next)
		if err != nil {
			return err
		}
		begun := time.Now()
		if opened {
			pace.listens = true
			pace.changed = begun
		}

		found, err := i.check(ctx)
		if err != nil {
			return err
		}
		if found.outcome == passed {
			return i.note(ctx, found, false)
		}

		// Only one failure per interval counts, so that the quick checks kill no container earlier than Docker would call it unhealthy.
		// A database that is killed while it creates or repairs its files may never work.
		if begun.Sub(noted) >= i.health.Interval {
			noted = begun
			if err := i.note(ctx, found, found.outcome == failed && !i.health.HasVolumes); err != nil {
				return err
			}
		}
		now := time.Now()
		next = now.Add(pace.after(now.Sub(begun), now))
	}
}

// pace says when a new container is checked, unless it opens a port before that.
type pace struct {
	health  units.Health
	started time.Time
	changed time.Time // when it has started, or last opened a port
	listens bool
}

// first returns the time until the first check. A check that runs too early can harm a program: that of RabbitMQ creates a file
// as root, which the server then cannot read.
func (p pace) first() time.Duration {
	h := p.health
	switch {
	case h.StartInterval > 0:
		return p.after(0, p.started)
	case h.HasPorts && h.HasVolumes:
		return min(h.Interval, serverFirstWait)
	case h.HasPorts || h.HasVolumes:
		return min(h.Interval, firstWait)
	}
	return 0
}

// after returns the time until the next check. took is how long the last one has run.
func (p pace) after(took time.Duration, now time.Time) time.Duration {
	h := p.health
	switch {
	case h.StartInterval > 0 && now.Sub(p.started) < h.StartPeriod:
		return h.StartInterval
	case h.StartInterval > 0:
		return min(h.StartInterval, h.Interval)
	case h.HasPorts && !p.listens: // its port will say when it is worth a try
		return maxPause
	}
	// Checks leave at least half of a processor to the program, unless they are slow.
	return min(max(minPause, took, now.Sub(p.changed)/10), maxPause)
}
