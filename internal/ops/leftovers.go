package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/resources"
	"devctl/stacks"
)

// State is the state of a stack, see engine.Stack.
type State interface {
	Exists() bool
	Basis(ctx context.Context, keyOutput string) (engine.Basis, error)
	Adopt(ctx context.Context, found []engine.Existing) error
	Disown(ctx context.Context, gone []engine.Existing) error
	DeleteExtras(ctx context.Context, each func(engine.Event)) (engine.Summary, error)
}

// KeyOutput is a secret that a stack keeps until it is destroyed, or until an update changes its authority. It is the key for
// digests of secrets in saved plans.
const KeyOutput = "adminKey"

// Leftovers handles resources of a cloud stack that are not in its state.
type Leftovers struct {
	Project string // its name
	Stack   string
	Spec    *stacks.Spec // nil if it is broken or missing
	State   State
	Token   string // for the cloud's API, unless the stack has an imported one
	Account func(ctx context.Context, spec *stacks.Spec, token string) (driver.Account, error)
	Sweeper func(cloud, token string) driver.Sweeper
	Say     func(format string, args ...any)
}

// inAccount reports whether the stack may have resources in a cloud account.
func (l Leftovers) inAccount() bool {
	return l.Spec != nil && clouds.Driver(l.Spec.Provider).Account != nil && l.State.Exists()
}

// saved is what the state says about a stack's cloud.
type saved struct {
	id        string            // of the stack; empty if the program has not used the cloud yet
	secrets   map[string]string // imported
	resources []driver.Resource
}

// token returns the imported token for a cloud's API, if there is one.
func (s saved) token(cloud string) string { return s.secrets[clouds.Driver(cloud).Token.Config] }

// uses reports whether the stack has resources on a cloud.
func (s saved) uses(cloud string) bool {
	return slices.ContainsFunc(s.resources, func(r driver.Resource) bool { return strings.HasPrefix(r.Type, cloud+":") })
}

// resourceOf returns a resource of the state as drivers read it.
func resourceOf(r engine.BasisResource) driver.Resource {
	properties := map[string]any{}
	for name, p := range r.Properties {
		properties[name] = p.Value
	}
	id, _ := properties["id"].(string)
	return driver.Resource{Type: r.Type, Name: r.Name, ID: id, Properties: properties}
}

// readSaved reads what a state says about the cloud.
func readSaved(ctx context.Context, state State) (saved, error) {
	basis, err := state.Basis(ctx, KeyOutput)
	return savedIn(basis), err
}

// savedIn is ReadCloud for a state that was read already.
func savedIn(basis engine.Basis) saved {
	s := saved{secrets: basis.Secrets}
	for _, r := range basis.Resources {
		if !r.Deleted {
			s.resources = append(s.resources, resourceOf(r))
		}
		if cert, _ := r.Properties["caCert"].Value.(string); cert != "" {
			s.id = components.StackID(cert)
		}
	}
	return s
}

// Adopt adds resources to the state that an interrupted update has created, but not saved. The next run then continues with them.
// Otherwise it would create them again, or fail because their names are taken. It only names resources whose owner is not known.
// It removes the DNS records from the state that somebody else has taken over.
//
// Set all before the stack is destroyed. It then also names a second address, see driver.Account.
func (l Leftovers) Adopt(ctx context.Context, all bool) (unmarked []string, err error) {
	if !l.inAccount() {
		return nil, nil
	}
	state, err := readSaved(ctx, l.State)
	if err != nil || state.id == "" {
		return nil, err
	}
	cloud, err := l.Account(ctx, l.Spec, cmp.Or(state.token(l.Spec.Provider), l.Token))
	var found []driver.Resource
	var doubtful []driver.Unmarked
	var z zone
	if err == nil {
		found, err = cloud.Unsaved(ctx, l.Spec, state.id, state.resources)
	}
	if err == nil {
		z, err = readZone(ctx, l.Spec, cloud, state.resources)
	}
	if err == nil {
		found = append(found, z.unsaved(l.Spec)...)
		doubtful, err = cloud.Unmarked(ctx, l.Spec, slices.Concat(state.resources, found), all)
	}
	if err != nil {
		return nil, WithNext(fmt.Errorf("look for resources of an interrupted update, nothing was changed: %w", err), "try again")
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
	l.Say("Found what an interrupted update has left behind: %s.", strings.Join(names, ", "))
	return unmarked, WithNext(l.State.Adopt(ctx, existing), "try again; if this fails again, delete these resources in the cloud's console")
}

// unsearchable reports whether the stack is on a cloud where Adopt cannot look, because it has no spec.
func (l Leftovers) unsearchable(ctx context.Context) bool {
	if l.Spec != nil {
		return false
	}
	state, _ := readSaved(ctx, l.State) // the engine reports a state that it cannot read
	return slices.ContainsFunc(facts.Names(), state.uses)
}

// extrasFirst returns an operation that deletes the extras in the state, and then runs op. See engine.Extra.
func (l Leftovers) extrasFirst(ctx context.Context, op Operation) (Operation, error) {
	if !l.inAccount() {
		return op, nil
	}
	state, err := readSaved(ctx, l.State)
	if err != nil || !slices.ContainsFunc(state.resources, func(r driver.Resource) bool { return engine.IsExtra(r.Name) }) {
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
func (l Leftovers) Tags(ctx context.Context) (t Tags) {
	for _, c := range facts.Clouds() {
		if clouds.Driver(c.Name).Sweeper == nil || l.Spec != nil && l.Spec.Provider != c.Name {
			continue
		}
		state, _ := readSaved(ctx, l.State) // the engine reports a state that it cannot read
		if token := state.token(c.Name); l.Spec != nil || token != "" {
			t.cloud = l.Sweeper(c.Name, cmp.Or(token, l.Token))
		} else if !state.uses(c.Name) {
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
			return nil, nil, WithNext(err, "%s tries again", "destroy")
		}
		if stays {
			used = append(used, name)
		}
	}
	return used, nil, nil
}
