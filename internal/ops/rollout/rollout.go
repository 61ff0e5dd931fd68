// Package rollout sends a change to the controllers, and follows it until it runs or fails. It reads no spec.
package rollout

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/wake"
	"devctl/internal/clouds"
	"devctl/internal/ops"
)

// Rollout sends changes to the controllers, and follows each until the stack is settled.
type Rollout struct {
	Stack    ops.Stack
	Provider string // of the stack, if it is known
	Timeout  time.Duration
	Whole    bool // all nodes must be healthy at the end, because machines, shards or passwords change

	Event   func(api.Event)  // shows what happens on the stack
	Status  func(api.Status) // shows the status while the stack is not settled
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
	now, err := question(limited)
	if err != nil && ctx.Err() == nil {
		err = ops.WithNext(fmt.Errorf("find out what runs on stack %q: %w", r.Stack.Name, err), "%s shows more", "status")
	}
	return now, err
}

// Settle is Send for any request that starts a deployment.
func (r Rollout) Settle(ctx context.Context, send func(context.Context) (api.DeployResponse, error)) (last api.Status, changed bool, err error) {
	s := settling{Rollout: r, wake: wake.New()}
	for again := true; again; again = s.advanced && errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		limited, cancel := context.WithTimeout(ctx, r.Timeout)
		s.advanced = false
		changed, err = s.run(limited, send)
		cancel()
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return s.last, changed, ops.WithNext(ctx.Err(), "the controllers continue: %s shows their progress", "status --watch")
	case err != nil:
		return s.last, changed, s.failure(err)
	case changed:
		r.Stack.Show.Done("Deployed on stack " + r.Stack.Name)
	}
	r.Stack.WarnOfFaults(s.last)
	return s.last, changed, nil
}

// settling waits until the deployment runs.
type settling struct {
	Rollout
	last api.Status // the last one seen
	// waited is set if the stack was not settled at first. Events alone do not show this, because they may be about the
	// past.
	waited bool
	// advanced is set if data has moved. That takes as long as its size needs, so the time limit starts again.
	advanced bool
	wake     wake.Signal // something changed in the whole stack: poll now
}

// errSettled stops the event stream when the stack is settled.
var errSettled = errors.New("settled")

// errReplaced means that the stack has got another deployment.
var errReplaced = errors.New("somebody has deployed another version before this one was ready")

// undoneError means that the stack's own services run as before the deployment.
type undoneError struct{ *api.Rollback }

func (e undoneError) Error() string { return e.Unit + " on " + e.Node + " failed" }

// run sends the deployment and follows it until it is settled. It reports whether anything had to change.
func (s *settling) run(ctx context.Context, send func(context.Context) (api.DeployResponse, error)) (changed bool, err error) {
	s.Stack.Show.Wait("a controller to answer")
	answer, err := send(ctx)
	if err != nil {
		return false, err
	}
	s.Stack.Show.Wait("the nodes to apply it")
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		return s.Stack.API.Events(ctx, answer.Seq, func(e api.Event) error {
			s.Event(e)
			if e.Node == "" {
				s.wake.Send()
			}
			return nil
		})
	})
	g.Go(func() error {
		if err := s.poll(ctx, answer); err != nil {
			return err
		}
		return errSettled // stops the event stream too
	})
	// The same deployment may still have needed repairs.
	err = g.Wait()
	changed = answer.Changed || s.waited
	if errors.Is(err, errSettled) {
		err = nil
	}
	return changed, err
}

// poll asks for the status until the deployment is finished.
func (s *settling) poll(ctx context.Context, sent api.DeployResponse) error {
	revision := sent.Revision
	seen := false // the stack has had this deployment
	for polls := 0; ; polls++ {
		st, err := s.Stack.API.Status(ctx)
		if err != nil {
			return err
		}
		s.last, s.advanced = st, s.advanced || slotsMoved(s.last, st)
		if st.Deployed == revision && s.finished(st, sent) {
			return nil
		}
		undone := st.Rollback != nil && st.Rollback.Deployed == revision
		if undone && st.Deployed != revision && (st.Settled || s.finished(st, sent)) {
			return undoneError{st.Rollback}
		}
		ours := undone || st.Deployed == revision
		if seen && !ours {
			return errReplaced
		}
		seen = ours
		if st.Deployed == revision && !slices.ContainsFunc(st.Nodes, func(n api.NodeStatus) bool { return n.State == api.NodeDegraded }) {
			s.Started()
		}
		s.waited = true
		s.Status(st)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-s.Stack.After(ops.PollEvery * time.Duration(min(1+polls/20, 5))): // a long deployment needs the processors
		case <-s.wake:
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

// failure returns the error of a deployment that did not settle, with the cluster's own explanation.
func (s *settling) failure(err error) error {
	if undone, ok := errors.AsType[undoneError](err); ok {
		return ops.WithNext(fmt.Errorf("deploy on stack %q: %w, so all of your services run as before:\n    %s", s.Stack.Name, err,
			strings.ReplaceAll(undone.Log, "\n", "\n    ")), "correct the service and run %s again", "deploy")
	}
	if errors.Is(err, errReplaced) {
		return ops.WithNext(fmt.Errorf("deploy on stack %q: %w", s.Stack.Name, err), "%s shows how it differs from yours", "deploy --preview")
	}
	if refusal, ok := errors.AsType[*api.Error](err); ok && (refusal.Status == http.StatusConflict || refusal.Status == http.StatusForbidden) { // it says what to do
		return fmt.Errorf("deploy on stack %q: %w", s.Stack.Name, refusal)
	}
	if field := api.RefusedField(err); field != "" {
		return fmt.Errorf("deploy: %w", TooOld(s.Stack.Name, s.Provider, field))
	}
	var b strings.Builder
	if errors.Is(err, context.DeadlineExceeded) {
		fmt.Fprintf(&b, "deploy on stack %q: not ready after %s", s.Stack.Name, s.Timeout)
	} else {
		fmt.Fprintf(&b, "deploy on stack %q: %s", s.Stack.Name, err)
	}
	if s.last.Stack == "" {
		if errors.Is(err, context.DeadlineExceeded) {
			fmt.Fprintf(&b, ": %s", err)
		}
		return &ops.NextError{Err: errors.New(b.String()), Next: "%s and %s show why. Then run %s", Commands: []string{"logs devctl-controller", "logs etcd", "deploy"}}
	}
	more := "status"
	said := map[string]bool{} // the problems of units, which are shown with their logs
	var units strings.Builder
	for _, n := range s.last.Nodes {
		for _, u := range n.Units {
			if u.Ready() {
				continue
			}
			said[u.On(n.Name)] = true
			units.WriteString("\n  " + u.On(n.Name))
			if message := strings.TrimSpace(u.Message); message != "" {
				units.WriteString(":\n    " + strings.ReplaceAll(message, "\n", "\n    "))
			}
			more = "logs " + n.Name + " " + strings.TrimSuffix(u.Name, ".service")
		}
	}
	for _, problem := range s.last.Problems {
		if !said[problem] {
			b.WriteString("\n  " + strings.ReplaceAll(strings.TrimSpace(problem), "\n", "\n    "))
		}
	}
	b.WriteString(units.String())
	return &ops.NextError{Err: errors.New(b.String()), Next: "%s shows more; then %s tries again", Commands: []string{more, "deploy"}}
}

// TooOld refuses a deployment with a field that a controller does not know.
func TooOld(stack, provider, field string) error {
	err := fmt.Errorf("a main node of stack %q runs an older devctl, which does not know the setting %q", stack, field)
	if clouds.Driver(provider).Rolls {
		return ops.WithNext(err, "%s replaces the main nodes first", "up")
	}
	return ops.WithNext(err, "remove the setting and run %s, which says how to replace the main nodes. Then add the setting again", "up")
}
