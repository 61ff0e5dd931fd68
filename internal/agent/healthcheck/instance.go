package healthcheck

import (
	"context"
	"fmt"
	"time"

	"devctl/internal/base/jsonfile"
	"devctl/units"
)

// instance is a container with its check.
type instance struct {
	node      Node
	unit      string
	health    units.Health
	container container
	record    record
}

// checkIfDue checks a container that has passed before.
func (i *instance) checkIfDue(ctx context.Context) error {
	if i.record.untilDue(i.health.Interval, time.Now()) > 0 { // a check has ended since the agent looked
		return nil
	}

	found, err := i.check(ctx)
	if err != nil {
		return err
	}
	return i.note(ctx, found, true)
}

func (i *instance) check(ctx context.Context) (result, error) {
	return i.container.exec(ctx, i.health.Command, i.health.Timeout, i.node.records)
}

// note stores a result. If a failure counts, it kills the container after too many in a row. systemd then starts another one.
func (i *instance) note(ctx context.Context, found result, counts bool) error {
	r := &i.record
	r.Checked = time.Now()
	starts := r.Checked.Sub(r.Started).Abs() < i.health.StartPeriod

	switch {
	case found.outcome == passed:
		r.Failures = 0
		r.Problem = ""
		r.Started = time.Time{}
	case found.outcome == paused, starts:
	default:
		if found.problem != r.Problem {
			i.node.write(i.unit, "the health check failed: "+found.problem)
		}
		r.Problem = found.problem
		if counts {
			r.Failures++
		}
	}

	// A program that is asked to stop may fail its check, and still needs its grace period.
	// A database may pass it once through its socket, and still load a dump.
	failing := counts && r.Failures >= i.health.Retries && found.outcome != paused
	r.Killed = failing && !i.node.stops(ctx, i.unit) && !i.node.fills(i.unit, i.health.Servers)
	if err := jsonfile.Write(i.node.recordFile(i.unit), r); err != nil {
		return fmt.Errorf("store its result: %w", err)
	}
	if !r.Killed {
		return nil
	}
	return i.container.kill(ctx)
}
