// Package orphans adopts or deletes what a cloud has of a stack, but its state lacks: the work of an interrupted
// update, machines that the controllers have created, and DNS records.
package orphans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/cloudaccount"
	"devctl/internal/ops/resources"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// Finder handles resources of a cloud stack that are not in its state.
type Finder struct {
	Project string // its name
	Stack   string
	Spec    *stacks.Spec // nil if it is broken or missing
	State   stackstate.State
	Token   string // for the cloud's API, unless the stack has an imported one
	Account func(ctx context.Context, spec *stacks.Spec, token string) (driver.Account, error)
	Sweeper func(cloud, token string) driver.Sweeper
	Say     func(format string, args ...any)
}

// inAccount reports whether the stack may have resources in a cloud account.
func (l Finder) inAccount() bool {
	return l.Spec != nil && clouds.Driver(l.Spec.Provider).Account != nil && l.State.Exists()
}

// Adopt adds resources to the state that an interrupted update has created, but not saved. The next run then continues with them.
// Otherwise it would create them again, or fail because their names are taken. It only names resources whose owner is not known.
// It removes the DNS records from the state that somebody else has taken over.
//
// Set all before the stack is destroyed. It then also names a second address, see driver.Account.
func (l Finder) Adopt(ctx context.Context, all bool) (unmarked []string, err error) {
	if !l.inAccount() {
		return nil, nil
	}
	state, err := stackstate.ReadCloud(ctx, l.State)
	if err != nil || state.Id == "" {
		return nil, err
	}
	cloud, err := l.Account(ctx, l.Spec, cmp.Or(state.Token(l.Spec.Provider), l.Token))
	var found []driver.Resource
	var doubtful []driver.Unmarked
	var z zone
	if err == nil {
		found, err = cloud.Unsaved(ctx, l.Spec, state.Id, state.Resources)
	}
	if err == nil {
		z, err = readZone(ctx, l.Spec, cloud, state.Resources)
	}
	if err == nil {
		found = append(found, z.unsaved(l.Spec)...)
		doubtful, err = cloud.Unmarked(ctx, l.Spec, slices.Concat(state.Resources, found), all)
	}
	if err != nil {
		return nil, ops.WithNext(fmt.Errorf("look for resources of an interrupted update, nothing was changed: %w", err), "try again")
	}
	if err := l.disownRecords(ctx, z); err != nil {
		return nil, err
	}
	for _, r := range doubtful {
		unmarked = append(unmarked, r.Name)
		l.Say("An interrupted update may have left behind %s. Its owner is not known. If nothing else needs it, %s.", r.Name, r.Remedy)
	}
	var existing []engine.Existing
	var names []string
	for _, r := range found {
		if r.Extra {
			r.Name = engine.Extra(r.Name, r.ID)
		}
		existing = append(existing, engine.Existing{Type: r.Type, Name: r.Name, ID: r.ID, NoImport: resources.TypeOf(r.Type).NoImport})
		names = append(names, resources.Noun(r.Type, r.Name))
	}
	if len(existing) == 0 {
		return unmarked, nil
	}
	l.Say("Found what an interrupted update or a change by hand has left behind: %s.", strings.Join(names, ", "))
	return unmarked, ops.WithNext(l.State.Adopt(ctx, existing), "try again; if this fails again, delete these resources in the cloud's console")
}

// Unsearchable reports whether the stack is on a cloud where Adopt cannot look, because it has no spec.
func (l Finder) Unsearchable(ctx context.Context) bool {
	if l.Spec != nil {
		return false
	}
	state, _ := stackstate.ReadCloud(ctx, l.State) // the engine reports a state that it cannot read
	return slices.ContainsFunc(facts.Names(), state.Uses)
}

// extrasFirst returns an operation that deletes the extras in the state, and then runs op. See engine.Extra.
func (l Finder) extrasFirst(ctx context.Context, op stackstate.Operation) (stackstate.Operation, error) {
	if !l.inAccount() {
		return op, nil
	}
	state, err := stackstate.ReadCloud(ctx, l.State)
	if err != nil || !slices.ContainsFunc(state.Resources, func(r driver.Resource) bool { return engine.IsExtra(r.Name) }) {
		return op, err
	}
	return func(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		first, err := l.State.DeleteExtras(ctx, each)
		if err != nil && !errors.Is(err, engine.ErrCancelled) { // op tries again when it has deleted everything else
			l.Say("Could not delete what an interrupted update has left behind, continuing: %v", err)
		}
		summary, err := op(ctx, each)
		if n := first.Changes[engine.OpDelete]; n > 0 {
			summary.Changes[engine.OpDelete] += n
		}
		return summary, err
	}, nil
}

// Tags are the tags of a stack on a cloud with a driver.Sweeper. They belong to the account, so the engine does not delete them.
type Tags struct {
	Console string // where users can delete them
	names   []string
	cloud   driver.Sweeper // nil if the stack's account is not known
}

// Tags returns the stack's tags. Call it before the stack is destroyed: without a spec, only the state shows its cloud.
func (l Finder) Tags(ctx context.Context) (t Tags) {
	for _, c := range facts.Clouds() {
		if clouds.Driver(c.Name).Sweeper == nil || l.Spec != nil && l.Spec.Provider != c.Name {
			continue
		}
		state, _ := stackstate.ReadCloud(ctx, l.State) // the engine reports a state that it cannot read
		if token := state.Token(c.Name); l.Spec != nil || token != "" {
			t.cloud = l.Sweeper(c.Name, cmp.Or(token, l.Token))
		} else if !state.Uses(c.Name) {
			continue
		}
		t.Console = c.Console
		for _, role := range api.Roles() {
			t.names = append(t.names, api.ResourceName(l.Stack, string(role)))
		}
		break
	}
	return t
}

// Remove deletes the tags. It keeps those that other resources use, and all if it cannot check this.
func (t Tags) Remove(ctx context.Context) (used, unchecked []string, err error) {
	if t.cloud == nil {
		return nil, t.names, nil
	}
	for _, name := range t.names {
		stays, err := t.cloud.RemoveTag(ctx, name)
		if err != nil {
			return nil, nil, ops.WithNext(err, "%s tries again", "destroy")
		}
		if stays {
			used = append(used, name)
		}
	}
	return used, nil, nil
}

// MarkBackups renews the note of whose backups a folder has, so that it stays as long as the last of them.
func (l Finder) MarkBackups(ctx context.Context) error {
	return l.withAccount(ctx, func(account driver.Account, _ []driver.Resource) error {
		return cloudaccount.Update{Spec: l.Spec, Project: l.Project, Account: account, Say: l.Say}.MarkBackups(ctx)
	})
}
