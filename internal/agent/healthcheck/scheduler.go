package healthcheck

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
)

const (
	// schedulerPause is how often the scheduler looks for new instances.
	schedulerPause = time.Second
	// retryPause is the longest time until it looks for the result of a check, and starts it again if there is none.
	retryPause = 5 * time.Second
	// overhead is how much longer than its timeout a check may take on a busy node.
	overhead = 30 * time.Second
	// minAttempts is how often the scheduler must have tried a check that has stalled. Time alone also passes on a frozen machine.
	minAttempts = 3
	// maxStalled is how many instances a heartbeat names.
	maxStalled = 8
)

// Scheduler starts the checks of the instances that have passed their first one, and reports those that give no result.
type Scheduler struct {
	Node Node
	// Units returns the installed units that have a check.
	Units func() []string
	// Monitor returns the main process of a unit, or 0 while the unit starts, stops or rests.
	Monitor func(ctx context.Context, unit string) (pid int, err error)
	// Launch runs a program in a new unit for a limited time, unless that unit still runs.
	Launch func(ctx context.Context, unit string, limit time.Duration, argv []string) error
	Report func(kind.Report)
	Log    *slog.Logger

	all     map[string]*schedule // by unit
	stalled []string
}

// schedule is what the scheduler knows about one instance.
type schedule struct {
	nextLook time.Time
	checked  time.Time // of the last result
	asked    time.Time // when it first tried to get the next one
	attempts int       // since then
	stalled  bool
}

// Run schedules checks until ctx ends.
func (s *Scheduler) Run(ctx context.Context) error {
	for {
		next := s.look(ctx, time.Now())
		if err := backoff.Sleep(ctx, time.Until(next)); err != nil {
			return err
		}
	}
}

// look starts the checks that are due, and returns when to look again.
func (s *Scheduler) look(ctx context.Context, now time.Time) (next time.Time) {
	next = now.Add(schedulerPause)
	all := map[string]*schedule{}
	var stalled []string
	for _, unit := range s.Units() {
		one := s.all[unit]
		if one == nil {
			one = &schedule{}
		}
		all[unit] = one

		if !now.Before(one.nextLook) {
			one.nextLook = now.Add(s.tend(ctx, unit, one, now))
		}
		if one.nextLook.Before(next) {
			next = one.nextLook
		}
		if one.stalled {
			stalled = append(stalled, unit)
		}
	}
	s.all = all

	s.report(stalled)
	return next
}

// tend starts the check of an instance if it is due, and returns the time until the next look.
func (s *Scheduler) tend(ctx context.Context, unit string, one *schedule, now time.Time) time.Duration {
	health, _ := s.Node.health(unit) // the check reports a damaged file, and then stalls
	interval := max(health.Interval, schedulerPause)
	limit := health.Timeout + overhead

	r := s.Node.record(unit)
	if !r.Checked.Equal(one.checked) {
		*one = schedule{checked: r.Checked}
	}
	if wait := r.untilDue(interval, now); wait > 0 {
		return min(wait, overhead) // the unit may get another check meanwhile
	}

	monitor, err := s.Monitor(ctx, unit)
	if err == nil && monitor == 0 {
		*one = schedule{checked: r.Checked}
		return schedulerPause
	}
	if err == nil {
		err = s.Launch(ctx, "devctl-check-"+unit, limit, []string{api.Daemon, checkCommand, unit, strconv.Itoa(monitor)})
	}

	if one.attempts == 0 {
		one.asked = now
	}
	one.attempts++
	if !one.stalled && one.attempts > minAttempts && now.Sub(one.asked) > limit {
		one.stalled = true
		s.explainStall(unit, now.Sub(one.asked), err)
	}
	return min(interval, retryPause)
}

// explainStall logs that a check has stalled. err is why it could not start. One that has started logs its own errors.
func (s *Scheduler) explainStall(unit string, overdue time.Duration, err error) {
	line := fmt.Sprintf("the health check has given no result for %s", overdue.Round(time.Second))
	if err != nil {
		line += ": " + err.Error()
	}
	s.Node.write(unit, line)
}

func (s *Scheduler) report(stalled []string) {
	slices.Sort(stalled)
	stalled = stalled[:min(len(stalled), maxStalled)]
	if !slices.Equal(stalled, s.stalled) {
		s.stalled = stalled
		s.Report(kind.Report{Fill: func(r *api.NodeRecord) { r.StalledChecks = stalled }})
	}
}
