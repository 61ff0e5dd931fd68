// Package rollout sends a change to the controllers, and follows it until it runs or fails. It reads no spec.
package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/wake"
	"devctl/internal/ops"
)

// Rollout sends changes to the controllers, and follows each until the stack is settled.
type Rollout struct {
	Stack    ops.Stack
	Provider string // of the stack, if it is known
	Timeout  time.Duration
	Whole    bool // all nodes must be healthy at the end, because machines, shards or passwords change

	Event   func(api.Event)  // shows what happens on the stack
	Status  func(api.Status) // shows the status while it waits, with only the services that it waits for
	Started func()           // called, perhaps more than once, when all units run and only waiting is left
}

// Send deploys a request. It returns the last status, and whether anything had to change.
func (r Rollout) Send(ctx context.Context, req api.DeployRequest) (last api.Status, changed bool, err error) {
	return r.Settle(ctx, func(ctx context.Context) (api.DeployResponse, error) { return r.Stack.API.Deploy(ctx, req) })
}

// Running asks what runs before the deployment.
func (r Rollout) Running(ctx context.Context, question func(context.Context) (api.Assigned, error)) (api.Assigned, error) {
	limited, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()

	running, err := question(limited)
	if err != nil && ctx.Err() == nil {
		err = ops.WithNext(fmt.Errorf("find out what runs on stack %q: %w", r.Stack.Name, err), "%s shows more", "status")
	}
	return running, err
}

// Settle is Send for any request that starts a deployment.
func (r Rollout) Settle(ctx context.Context, send func(context.Context) (api.DeployResponse, error)) (last api.Status, changed bool, err error) {
	now := time.Now()
	s := settling{Rollout: r, wake: wake.New(), begun: now, deadline: now.Add(r.Timeout)}
	changed, err = s.run(ctx, send)

	switch {
	case err != nil && ctx.Err() != nil:
		return s.last, changed, ops.WithNext(ctx.Err(), "the controllers continue: %s shows their progress", "status --watch")
	case err != nil:
		return s.last, changed, s.failure(err)
	case changed:
		r.Stack.Show.Done("Deployed on stack " + r.Stack.Name)
	}
	r.Stack.WarnOfFaults(s.last)
	for _, c := range s.last.Conditions.With(api.CodeDatabaseChanging) { // a rollback may have kept it
		r.Stack.Say("Note: %s.", c)
	}
	return s.last, changed, nil
}

// settling waits until the deployment runs.
type settling struct {
	Rollout
	last    api.Status // the last one seen
	begun   time.Time
	undone  *api.Rollback     // set when the controllers have given up the deployment
	silence *ops.SilenceError // set if the controllers have stopped answering
	// waited is set if the stack was not settled at first. Events alone do not show this, because they may be about the
	// past.
	waited bool
	// deadline moves at each milestone, because progress takes as long as the data and the machines need.
	deadline time.Time
	progress progress
	wake     wake.Signal // something changed in the whole stack: poll now
}

// errSettled stops the event stream when the stack is settled.
var errSettled = errors.New("settled")

// errUndone means that the stack's own services run as before the deployment.
var errUndone = errors.New("undone")

// errReplaced means that the stack has got another deployment.
var errReplaced = errors.New("somebody has deployed another version before this one was ready")

// run sends the deployment and follows it until it is settled. It reports whether anything had to change.
func (s *settling) run(ctx context.Context, send func(context.Context) (api.DeployResponse, error)) (changed bool, err error) {
	s.Stack.Show.Wait("a controller to answer")

	limited, cancel := context.WithDeadline(ctx, s.deadline)
	defer cancel()
	sent, err := send(limited)
	if err != nil {
		return false, err
	}

	s.Stack.Show.Wait("the nodes to apply it")
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		return s.Stack.API.Events(ctx, sent.Seq, func(e api.Event) error {
			s.Event(e)
			if e.Node == "" {
				s.wake.Send()
			}
			return nil
		})
	})
	group.Go(func() error {
		if err := s.poll(ctx, sent); err != nil {
			return err
		}
		return errSettled // stops the event stream too
	})

	err = group.Wait()
	changed = sent.Changed || s.waited // the same deployment may still have needed repairs
	if errors.Is(err, errSettled) {
		err = nil
	}
	return changed, err
}

// poll asks for the status until the deployment is finished.
func (s *settling) poll(ctx context.Context, sent api.DeployResponse) error {
	wasOurs := false // the stack has had this deployment
	for polls := 0; ; polls++ {
		status, err := s.nextStatus(ctx)
		if err != nil {
			return err
		}

		isDeployed := status.Deployed == sent.Revision
		isRolledBack := status.Rollback != nil && status.Rollback.Deployed == sent.Revision
		if isDeployed && isRolledBack && staysFailed(status) {
			s.undone = status.Rollback
			s.Status(status.Within(""))
			return errUndone
		}
		if isDeployed && s.finished(status, sent) {
			if s.waited {
				s.Status(status.Within(""))
			}
			return nil
		}

		if isRolledBack && !isDeployed {
			if s.undone == nil {
				s.undone = status.Rollback
				s.Stack.Show.Start("Rolling back, because " + failedService(status) + " failed")
			}
			if status.Settled || s.finished(status, sent) || onlyKeptLeft(status) {
				s.Status(status.Within(""))
				return errUndone
			}
		}

		isOurs := isDeployed || isRolledBack
		if wasOurs && !isOurs {
			return errReplaced
		}
		wasOurs = isOurs

		degraded := func(n api.NodeStatus) bool { return n.State == api.NodeDegraded }
		if isDeployed && !slices.ContainsFunc(status.Nodes, degraded) {
			s.Started()
		}
		s.waited = true
		s.Status(status.Within(""))

		if err := s.pause(ctx, polls); err != nil {
			return err
		}
	}
}

// staysFailed reports whether a rollback has changed nothing, because all that was new had to stay, and its service still fails.
// While the same deployment is tried again, the stack is not applied.
func staysFailed(st api.Status) bool {
	fails := func(s api.ServiceStatus) bool { return s.Name == failedService(st) && s.Ready < s.Instances }
	return (st.Settled || st.Applied) && slices.ContainsFunc(st.Services, fails)
}

// onlyKeptLeft reports whether a rollback only waits for the databases that it has kept. They may take hours.
func onlyKeptLeft(st api.Status) (waits bool) {
	kept := strings.Split(st.Rollback.Kept, ", ")
	for _, s := range st.Within("").Services {
		runs := s.Ready >= s.Instances && s.Outdated == 0 && (s.Pending == nil || s.Pending.Ready())
		if !runs && !slices.Contains(kept, s.Name) {
			return false
		}
		waits = waits || !runs
	}
	return waits
}

// pause waits until the next poll is due. The interval grows, because a long deployment needs the CPUs.
func (s *settling) pause(ctx context.Context, polls int) error {
	interval := ops.PollEvery * time.Duration(min(1+polls/20, 5))
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(time.Until(s.deadline)):
		return context.DeadlineExceeded
	case <-s.Stack.After(interval):
	case <-s.wake:
	}
	return nil
}

// nextStatus asks for the status until the deadline, and notes what has changed.
func (s *settling) nextStatus(ctx context.Context) (api.Status, error) {
	limited, cancel := context.WithDeadline(ctx, s.deadline)
	defer cancel()
	status, err := s.Stack.NextStatus(limited, s.last)
	if err != nil {
		s.silence, _ = errors.AsType[*ops.SilenceError](err)
		return status, err
	}

	s.warnOfLost(status)
	s.warnOfKills(s.last, status)
	if s.progress.add(status) {
		s.deadline = time.Now().Add(s.Timeout)
	}
	s.last = status
	return status, nil
}

// warnOfLost names the nodes that have stopped answering since the last status.
func (s *settling) warnOfLost(st api.Status) {
	for _, name := range st.Lost() {
		if _, answered := ops.NodeOf(s.last, name); answered {
			s.Stack.Say("warning: %s has stopped answering.", name)
		}
	}
}

// warnOfKills names the services that were killed between two statuses, because they did not stop in time.
func (r Rollout) warnOfKills(last, st api.Status) {
	for _, c := range st.Conditions.With(api.CodeStopKilled) {
		isKnown := slices.ContainsFunc(last.Conditions, func(old api.Condition) bool { return old.Message == c.Message })
		if last.Stack != "" && !isKnown && c.App == st.App {
			r.Stack.Say("warning: %s.", c)
		}
	}
}

// finished reports whether a deployment has got as far as it must. It does not wait for the repair of faults that it
// has not caused.
func (r Rollout) finished(st api.Status, sent api.DeployResponse) bool {
	lost := len(st.Lost())
	switch {
	case r.Whole:
		return st.Settled && st.Healthy
	case sent.Degraded:
		return st.Applied
	case len(st.Missing) > lost: // new machines still boot
		return false
	}
	return st.Settled || st.Applied && lost > 0 && !slotsMove(st)
}
