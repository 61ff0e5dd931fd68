package patching

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/maintenance/disruption"
)

const (
	lookPause    = 500 * time.Millisecond
	notePause    = 5 * time.Second  // between two writes that only change what a step waits for
	alignPause   = 10 * time.Second // between two orders to change a schedule
	agentTimeout = 4 * time.Second
)

// leader takes the steps of a maintenance. Its writes fail once another controller leads.
type leader struct {
	kind.Leader
	stableSince time.Time
	lastWrite   time.Time
	aligned     time.Time // the last order to change a schedule
}

// hasWork reports whether a maintenance is due or in progress, or a server waits before its shutdown or has the wrong
// schedule.
func hasWork(s kind.State) bool {
	m := kind.Maintenance.In(s.Values)
	unaligned, _ := offSchedule(s)
	return m.Server() != "" || isDue(s, m) || len(unaligned) > 0 || len(kind.Resting(s.Values, s.Nodes)) > 0
}

// serve returns the leader's work. It sleeps until a pass finds something to do.
func serve(due wake.Signal) func(context.Context, kind.Leader) error {
	return func(ctx context.Context, elected kind.Leader) error {
		l := &leader{Leader: elected}
		return due.Serve(ctx, func() {
			for range backoff.Ticks(ctx, lookPause) {
				s, err := l.Look(ctx)
				if err == nil && !hasWork(s) {
					return
				}
				if err == nil {
					err = errors.Join(l.releaseStopping(ctx, s), l.alignSchedules(ctx, s), l.step(ctx, s))
				}
				if err != nil && ctx.Err() == nil {
					l.Log.Warn("cannot continue the maintenance, retrying", "error", err)
				}
			}
		})
	}
}

// releaseStopping lets the shutdown of each server continue that has handed over what it can.
func (l *leader) releaseStopping(ctx context.Context, s kind.State) (err error) {
	for _, n := range s.Nodes {
		if n.System.Stopping && len(pendingHandovers(s, n)) == 0 {
			err = errors.Join(err, l.send(ctx, n, order{Action: release, Boot: n.System.Boot}))
		}
	}
	return err
}

// step starts the window's maintenance, or continues the one in progress.
func (l *leader) step(ctx context.Context, s kind.State) error {
	m := kind.Maintenance.In(s.Values)
	if isDue(s, m) {
		_, err := keeper{l.Controller}.start(ctx, api.Maintenance{ID: rand.Text(), Update: true, Scheduled: true, Window: opened(s)})
		return err
	}
	if m.Server() == "" {
		return nil
	}
	f, err := l.survey(ctx, s, m)
	if err != nil {
		return err
	}
	after := next(m, f)
	if after.Step != m.Step || after.Server() != m.Server() || after.Waits != m.Waits && s.Time.Sub(l.lastWrite).Abs() >= notePause {
		l.lastWrite = s.Time
		return store(ctx, f.store, m, after)
	}
	if len(f.problems) > 0 {
		return nil
	}
	return l.carryOut(ctx, m, f.server)
}

// store replaces the maintenance, unless a user has changed it since it was read.
func store(ctx context.Context, to kind.Store, before, after api.Maintenance) error {
	return kind.Maintenance.Change(ctx, to, func(stored *api.Maintenance) {
		if reflect.DeepEqual(*stored, before) {
			*stored = after
		}
	})
}

// carryOut tells a server what its stored step needs. It repeats that until the server reports the result.
func (l *leader) carryOut(ctx context.Context, m api.Maintenance, server api.NodeRecord) error {
	switch {
	case server.Name == "", server.Leaving, server.System.Stopping:
		return nil
	case m.Step == api.StepInstall:
		return l.send(ctx, server, order{Action: install, Boot: server.System.Boot, ID: m.ID})
	case !awaitsOrder(m, server):
		return nil
	}
	latest, err := l.Look(ctx)
	if err != nil || !reflect.DeepEqual(kind.Maintenance.In(latest.Values), m) { // a user may have cancelled it
		return err
	}
	if err := l.Confirm(ctx); err != nil { // a leader that is cut off may not know of a lost server
		return err
	}
	return l.send(ctx, server, order{Action: reboot, Boot: m.Boot})
}

// survey collects the facts for the next step.
func (l *leader) survey(ctx context.Context, s kind.State, m api.Maintenance) (f facts, err error) {
	deployment := s.Target()
	name := m.Server()
	f = facts{
		store:           l.Store,
		now:             s.Time,
		timeout:         cmp.Or(kind.Value[time.Duration](deployment.Deployment, settingTimeout), defaultTimeout),
		windowClosed:    opened(s).IsZero(),
		downtimeAllowed: kind.Value[bool](deployment.Deployment, SettingDowntime),
		removed:         !kind.HasNode(deployment.Nodes, name),
		downtime:        downtime(s, name),
		unreadyUnits:    unreadyUnits(s, name),
	}
	f.server, _ = s.Node(name)
	if m.Step == api.StepLeave {
		f.pendingHandovers = pendingHandovers(s, f.server)
	}

	if needsStatus(m, f.server) {
		err = l.addHealth(ctx, s, m, &f)
	}

	recovered := m.Step == api.StepReturn && err == nil && len(f.problems) == 0
	f.stable = l.isStable(recovered, s.Time)
	return f, err
}

// needsStatus reports whether a step depends on the stack. An installation or a reboot that has begun ends without it.
func needsStatus(m api.Maintenance, server api.NodeRecord) bool {
	switch m.Step {
	case api.StepInstall:
		return server.System.Installed == m.ID
	case api.StepReboot:
		return awaitsOrder(m, server)
	}
	return true
}

// addHealth adds the facts that come from the status of the stack. It only judges what a reboot could harm, so warnings
// do not count.
func (l *leader) addHealth(ctx context.Context, s kind.State, m api.Maintenance, f *facts) error {
	stack, err := disruption.Survey(ctx, l.Controller, disruption.Reboot)
	if err != nil {
		return err
	}

	f.broken = brokenBefore(m, stack.Status)
	f.stuck = stuckServices(s, stack.Status, f.broken, m.Server())
	stack.Status = without(stack.Status, f.broken)
	if f.server.Name == "" { // the status may be newer than s
		stack.Found = append(stack.Found, m.Server()+" does not respond")
	}
	if m.Step == api.StepReturn {
		f.problems = stack.Problems()
		return nil
	}

	var down []string
	if m.Step != api.StepWait { // before that, the server has not begun to hand over what others need
		down = []string{m.Server()}
	}
	answer, turn := stack.Grant(ctx, disruption.Reboot, down...)
	if f.problems = answer.Objections; answer.Granted {
		f.store = turn
	}
	return nil
}

// isStable reports whether the stack has stayed recovered for long enough.
func (l *leader) isStable(recovered bool, now time.Time) bool {
	if !recovered {
		l.stableSince = time.Time{}
		return false
	}

	l.stableSince = cmp.Or(l.stableSince, now)
	return now.Sub(l.stableSince).Abs() >= disruption.Time
}

// brokenBefore returns the services that were broken before the first turn. One that crashes may seem ready for a moment.
func brokenBefore(m api.Maintenance, st api.Status) (names []string) {
	if m.Step != api.StepWait || len(m.Done) > 0 {
		return m.Broken
	}
	for _, service := range st.Services {
		if service.Ready < service.Instances || service.Pending != nil {
			names = append(names, service.Name)
		}
	}
	return names
}

// without returns the status without these services, and without those of environments.
func without(st api.Status, services []string) api.Status {
	st.Services = lists.Filter(st.Services, func(one api.ServiceStatus) bool {
		return one.Environment == "" && !slices.Contains(services, one.Name)
	})
	return st
}

// send gives the agent of a server an order.
func (l *leader) send(ctx context.Context, n api.NodeRecord, o order) error {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	if err := l.Controller.Tell(ctx, n.Address, api.PathMaintenance, o); err != nil {
		return fmt.Errorf("tell %s to %s: %w", n.Name, o.Action, err)
	}
	return nil
}
