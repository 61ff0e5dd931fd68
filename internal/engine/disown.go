package engine

import (
	"context"
	"fmt"
	"slices"
)

// Disown removes resources from the state, and leaves them as they are. Their IDs are those in the state.
func (s *Stack) Disown(ctx context.Context, gone []Existing) error {
	if err := s.edit(ctx, func(state []byte) ([]byte, error) { return without(state, gone) }); err != nil {
		return fmt.Errorf("remove from the state of stack %q: %w", s.options.Stack, err)
	}
	return nil
}

// Retain makes the next Destroy leave resources as they are. Until then, they stay in the state.
func (s *Stack) Retain(ctx context.Context, kept []Existing) error {
	retain := func(known []stateResource, saved []savedResource) []savedResource {
		for i, r := range known {
			if r.isAmong(kept) {
				saved[i]["retainOnDelete"] = true
			}
		}
		return saved
	}
	if err := s.edit(ctx, func(state []byte) ([]byte, error) { return rewritten(state, retain) }); err != nil {
		return fmt.Errorf("retain resources of stack %q: %w", s.options.Stack, err)
	}
	return nil
}

// edit changes the exported state.
func (s *Stack) edit(ctx context.Context, change func([]byte) ([]byte, error)) error {
	state, err := s.Export(ctx)
	if err != nil {
		return err
	}
	if state, err = change(state); err != nil {
		return err
	}
	return s.Import(ctx, state, false)
}

func (r stateResource) isAmong(all []Existing) bool {
	return slices.ContainsFunc(all, func(e Existing) bool { return e.Type == r.Type && e.ID == r.ID })
}

// without removes resources from an exported state, and from the dependencies that Adopt has given to later ones.
func without(exported []byte, gone []Existing) ([]byte, error) {
	return rewritten(exported, func(known []stateResource, saved []savedResource) (kept []savedResource) {
		removed := map[string][]string{}
		for i, r := range known {
			if r.isAmong(gone) {
				removed[r.URN] = nil
				continue
			}
			saved[i]["dependencies"] = replaced(r.Dependencies, removed)
			kept = append(kept, saved[i])
		}
		return kept
	})
}
