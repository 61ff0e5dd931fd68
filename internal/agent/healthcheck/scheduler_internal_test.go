package healthcheck

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/jsonfile"
	"devctl/internal/kinds/kind"
)

// schedulerLab has a scheduler with its own clock, for a check with an interval of ten seconds.
type schedulerLab struct {
	*lab
	scheduler *Scheduler
	now       time.Time
	monitor   int
	broken    bool // checks give no result
	launches  int
	heartbeat api.NodeRecord
}

func newSchedulerLab(t *testing.T) *schedulerLab {
	health := &api.HealthCheck{Command: []string{"probe"}, Interval: 10 * time.Second, Timeout: 5 * time.Second, Retries: 3}
	l := &schedulerLab{lab: newNode(t, api.Service{Health: health}), now: time.Now().Round(0), monitor: 42}
	l.must(os.Mkdir(l.node.records, 0o700))
	l.restartAgent()
	return l
}

func (l *schedulerLab) restartAgent() {
	l.scheduler = &Scheduler{
		Node:    l.node,
		Units:   func() []string { return []string{unit} },
		Monitor: func(context.Context, string) (int, error) { return l.monitor, nil },
		Launch: func(context.Context, string, time.Duration, []string) error {
			l.launches++
			if l.broken {
				return nil
			}
			return jsonfile.Write(l.node.recordFile(unit), record{Checked: l.now})
		},
		Report: func(r kind.Report) { r.Fill(&l.heartbeat) },
	}
}

func (l *schedulerLab) pass(d time.Duration) {
	for end := l.now.Add(d); l.now.Before(end); {
		l.now = l.scheduler.look(l.Context(), l.now)
	}
}

func TestChecksKeepTheirInterval(t *testing.T) {
	t.Parallel()
	l := newSchedulerLab(t)
	l.pass(time.Minute)
	if l.launches != 6 {
		t.Errorf("a minute has %d checks", l.launches)
	}

	for range 20 {
		l.restartAgent()
		l.pass(3 * time.Second)
	}
	if l.launches != 12 {
		t.Errorf("a minute in which the agent keeps restarting has %d checks", l.launches-6)
	}

	l.monitor = 0
	l.pass(5 * time.Minute)
	if l.launches != 12 || len(l.heartbeat.StalledChecks) > 0 {
		t.Errorf("an instance that starts gets %d checks, and %q have stalled", l.launches-12, l.heartbeat.StalledChecks)
	}
}

func TestCheckWithoutResultStalls(t *testing.T) {
	t.Parallel()
	l := newSchedulerLab(t)
	expect := func(when string, want ...string) {
		t.Helper()
		if !slices.Equal(l.heartbeat.StalledChecks, want) {
			t.Errorf("%s, %q have stalled, want %q", when, l.heartbeat.StalledChecks, want)
		}
	}

	l.broken = true
	l.pass(time.Second)
	l.now = l.now.Add(time.Hour)
	l.pass(time.Second)
	expect("after a sleep of the machine")

	l.broken = false
	l.pass(10 * time.Second)
	l.broken = true
	l.pass(30 * time.Second)
	expect("on a busy node")
	l.pass(30 * time.Second)
	expect("after a minute", unit)
	if len(l.log) != 1 {
		t.Errorf("the service's log has %q", l.log)
	}

	l.broken = false
	l.pass(15 * time.Second)
	expect("after the next result")
}
