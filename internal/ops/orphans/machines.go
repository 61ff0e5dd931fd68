package orphans

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/guard"
	"devctl/internal/ops/resources"
	"devctl/internal/ops/stackstate"
)

// withAccount calls use if the stack has resources in a cloud account that is a T.
func (l Finder) withAccount[T any](ctx context.Context, use func(account T, saved []driver.Resource) error) error {
	if !l.inAccount() {
		return nil
	}
	state, err := stackstate.ReadCloud(ctx, l.State)
	if err != nil || state.Id == "" {
		return err
	}
	opened, err := l.Account(ctx, l.Spec, cmp.Or(state.Token(l.Spec.Provider), l.Token))
	if account, is := opened.(T); is && err == nil {
		return use(account, state.Resources)
	}
	return err
}

// Workers returns the machines of a cloud stack's workers, which are in no state. It returns nil for other stacks.
func (l Finder) Workers(ctx context.Context) (workers driver.Workers, err error) {
	err = l.withAccount(ctx, func(account driver.WorkerAccount, saved []driver.Resource) error {
		workers, err = account.Workers(l.Spec, saved)
		return err
	})
	if err != nil {
		return nil, ops.WithNext(fmt.Errorf("find the workers of stack %q: %w", l.Stack, err), "%s tries again", "up")
	}
	return workers, nil
}

// AdoptSuccessors puts the machines that the controllers have created into the state, in the place of the lost ones. It reports
// whether there were any.
func (l Finder) AdoptSuccessors(ctx context.Context) (adopted bool, err error) {
	err = l.withAccount(ctx, func(account driver.FleetAccount, saved []driver.Resource) error {
		found, err := account.Successors(ctx, saved)
		if err != nil {
			return ops.WithNext(fmt.Errorf("look for machines that the controllers have replaced, nothing was changed: %w", err), "try again")
		}
		for _, r := range found {
			l.Say("%s has a new machine, %s. Adding it to the state.", r.Name, r.ID)
		}
		adopted = len(found) > 0
		return l.reread(ctx, found)
	})
	return adopted, err
}

// shutdownTimeout is how long an adopted machine may take to shut down. The provider's default is too short.
const shutdownTimeout = 5 * time.Minute

// reread updates these resources in the state, and drops those that no longer exist.
func (l Finder) reread(ctx context.Context, some []driver.Resource) error {
	if len(some) == 0 {
		return nil
	}
	var existing []engine.Existing
	for _, r := range some {
		existing = append(existing, engine.Existing{Type: r.Type, Name: r.Name, ID: r.ID, Deletion: shutdownTimeout})
	}
	return l.State.Adopt(ctx, existing)
}

// RemoveWorkers deletes the workers where the engine cannot. They would keep the network from being deleted.
func (l Finder) RemoveWorkers(ctx context.Context) error {
	return l.withAccount(ctx, func(account driver.FleetAccount, saved []driver.Resource) error {
		l.Say("Deleting the workers of stack %s.", l.Stack)
		stale, err := account.RemoveWorkers(ctx, l.Spec, saved)
		if err != nil {
			return fmt.Errorf("delete the workers of stack %q: %w", l.Stack, err)
		}
		return l.reread(ctx, stale)
	})
}

// Prepare does what the engine cannot do for an update with these planned events.
func (l Finder) Prepare(ctx context.Context, planned []engine.Event) error {
	if slices.ContainsFunc(planned, createsMachine) { // the controllers may have been faster
		if _, err := l.AdoptSuccessors(ctx); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(guard.Losses(planned), func(l guard.Loss) bool { return l.Name == guard.LossNetwork && l.Action == engine.OpReplace }) {
		return l.RemoveWorkers(ctx)
	}
	if !slices.ContainsFunc(planned, emptiesPool) {
		return nil
	}
	return l.withAccount(ctx, func(account driver.FleetAccount, saved []driver.Resource) error {
		return account.ReleaseWorkers(ctx, saved)
	})
}

func createsMachine(e engine.Event) bool {
	return e.Op == engine.OpCreate && resources.TypeOf(e.Type).Part == driver.PartMachine
}

// emptiesPool reports whether a change makes the cloud delete the machines of a pool, whether or not their successors work.
func emptiesPool(e engine.Event) bool {
	t := resources.TypeOf(e.Type)
	return e.Kind == engine.KindPlanned && t.Part == driver.PartPool && (e.Op == engine.OpDelete || e.Op == engine.OpReplace ||
		e.Op == engine.OpUpdate && slices.ContainsFunc(e.Diff, func(p engine.PropertyChange) bool { return strings.HasPrefix(p.Path, t.Template) }))
}
