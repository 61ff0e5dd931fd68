package engine

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Migration returns the resources that take the place of one in the state of an older devctl, or nil if it stays.
// Together they must describe the same real things.
type Migration func(old Existing, inputs map[string]any) []Successor

// Successor is a copy of a resource in the state, with these changes.
type Successor struct {
	Name, ID   string
	Properties map[string]any // inputs that are also outputs
}

// migrated returns the state after Options.Migration, or nil if that changes nothing.
func (s *Stack) migrated(ctx context.Context) ([]byte, error) {
	m := s.options.Migration
	if m == nil || !s.Exists() {
		return nil, nil
	}
	if own, isFiles := s.backend.(files); isFiles { // this saves a process
		if saved, err := own.resources(s.options.Stack); err == nil && !slices.ContainsFunc(saved, m.changes) {
			return nil, nil
		}
	}
	state, err := s.Export(ctx)
	if err != nil {
		return nil, err
	}
	if state, err = m.apply(state); err != nil {
		return nil, fmt.Errorf("migrate the state of stack %q: %w", s.options.Stack, err)
	}
	return state, nil
}

// migrate saves the migrated state.
func (s *Stack) migrate(ctx context.Context) error {
	state, err := s.migrated(ctx)
	if err != nil || state == nil {
		return err
	}
	return s.Import(ctx, state, false)
}

func (m Migration) successors(r stateResource) []Successor {
	return m(Existing{Type: r.Type, Name: urnName(r.URN), ID: r.ID}, r.Inputs)
}

func (m Migration) changes(r stateResource) bool { return m.successors(r) != nil }

// apply migrates an exported state. It returns nil if nothing changes.
func (m Migration) apply(exported []byte) ([]byte, error) {
	state, err := decodeState(exported)
	if err != nil || !slices.ContainsFunc(state.Deployment.Resources, m.changes) {
		return nil, err
	}
	return rewritten(exported, func(known []stateResource, saved []savedResource) (all []savedResource) {
		moved := map[string][]string{} // new URNs by the old one
		for i, r := range known {
			saved[i]["dependencies"] = replaced(r.Dependencies, moved)
			if !m.changes(r) {
				all = append(all, saved[i])
				continue
			}
			moved[r.URN] = nil
			if r.PendingReplacement { // it no longer exists
				continue
			}
			for _, next := range m.successors(r) {
				urn := strings.TrimSuffix(r.URN, urnName(r.URN)) + next.Name
				moved[r.URN] = append(moved[r.URN], urn)
				all = append(all, next.from(saved[i], urn))
			}
		}
		return all
	})
}

// rawDelta is a provider's note about the shape of the outputs. It reads them without the note too.
const rawDelta = "__pulumi_raw_state_delta"

func (next Successor) from(old savedResource, urn string) savedResource {
	r := maps.Clone(old)
	r["urn"] = urn
	delete(r, "aliases")
	for _, key := range []string{"inputs", "outputs"} {
		properties, found := old[key].(map[string]any)
		if !found {
			continue
		}
		properties = maps.Clone(properties)
		maps.Copy(properties, next.Properties)
		delete(properties, rawDelta)
		r[key] = properties
	}
	r.setID(next.ID)
	return r
}
