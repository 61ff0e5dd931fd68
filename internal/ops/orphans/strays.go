package orphans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"devctl/api/facts"
	"devctl/internal/base/lists"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/kinds"
	"devctl/internal/ops"
	"devctl/internal/ops/stackstate"
)

// strays returns the stack's strays, and what deletes them.
func (l Finder) strays(ctx context.Context) (found []driver.Stray, cloud driver.Sweeper, err error) {
	if l.Spec == nil || clouds.Driver(l.Spec.Provider).Sweeper == nil || !l.State.Exists() {
		return nil, nil, nil
	}
	state, err := stackstate.ReadCloud(ctx, l.State)
	if err != nil {
		return nil, nil, err
	}
	cloud = l.Sweeper(l.Spec.Provider, cmp.Or(state.Token(l.Spec.Provider), l.Token))
	found, err = cloud.Strays(ctx, l.Stack, state.Resources)
	return found, cloud, err
}

// Sweeping returns an operation that runs op and deletes the strays, and whether there are any. If check is set, it returns
// an error if one of them may have data. The operation also deletes the extras that Adopt has found.
//
// The strays are deleted after the engine's first event, when it holds the stack's lock. By then, they may have joined the stack,
// or an update from another machine may have saved them. So they are checked again.
func (l Finder) Sweeping(ctx context.Context, op stackstate.Operation, check func([]driver.Stray) error) (_ stackstate.Operation, found bool, err error) {
	unused := func(strays []driver.Stray) error {
		if check == nil || len(strays) == 0 {
			return nil
		}
		err := check(strays)
		if err == nil {
			return nil
		}
		names := lists.Map(strays, func(s driver.Stray) string { return s.Title })
		return ops.WithNext(fmt.Errorf("an interrupted update has left behind %s, nothing was changed: %w", strings.Join(names, ", "), err),
			"wait until the other nodes have all data, delete them in "+facts.Of(l.Spec.Provider).Console+", then %s", "up")
	}
	if op, err = l.extrasFirst(ctx, op); err != nil {
		return nil, false, err
	}
	first, _, err := l.strays(ctx)
	if err != nil || len(first) == 0 {
		return op, false, err
	}
	return func(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		var failed error
		sweep := sync.OnceFunc(func() {
			still, cloud, err := l.strays(ctx)
			still = slices.DeleteFunc(still, func(s driver.Stray) bool { return !slices.Contains(first, s) })
			if failed = errors.Join(err, unused(still)); failed != nil {
				return
			}
			for _, s := range still {
				l.Say("Deleting %s, which an interrupted update has left behind.", s.Title)
				failed = errors.Join(failed, cloud.RemoveStray(ctx, s))
			}
		})
		summary, err := op(ctx, func(e engine.Event) {
			sweep()
			each(e)
		})
		return summary, errors.Join(err, failed)
	}, true, unused(first)
}

// CheckUnused returns an error if one of the strays may have data.
func CheckUnused(ctx context.Context, c ops.Observer, strays []driver.Stray) error {
	st, err := ops.Ask(ctx, c.Status)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(strays, func(s driver.Stray) bool { return s.Pool }) {
		return errors.New("the workers may run your services")
	}
	for _, n := range slices.Concat(st.Nodes, st.Missing) {
		if slices.ContainsFunc(strays, func(s driver.Stray) bool { return s.ID == n.ID }) {
			return fmt.Errorf("%s has joined the stack, and may have data", n.Name)
		}
	}
	if kinds.Lacks(st) != "" {
		return errors.New("the other nodes do not have all data")
	}
	return nil
}
