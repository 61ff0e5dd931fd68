package engine

import (
	"context"
	"fmt"
	"slices"
)

// Disown removes resources from the state, and leaves them as they are. Their IDs are those in the state.
func (s *Stack) Disown(ctx context.Context, gone []Existing) error {
	state, err := s.Export(ctx)
	if err == nil {
		state, err = without(state, gone)
	}
	if err == nil {
		err = s.Import(ctx, state, false)
	}
	if err != nil {
		return fmt.Errorf("remove from the state of stack %q: %w", s.options.Stack, err)
	}
	return nil
}

// without removes resources from an exported state, and from the dependencies that Adopt has given to later ones.
func without(exported []byte, gone []Existing) ([]byte, error) {
	return rewritten(exported, func(known []stateResource, saved []savedResource) (kept []savedResource) {
		removed := map[string][]string{}
		for i, r := range known {
			if slices.ContainsFunc(gone, func(g Existing) bool { return g.Type == r.Type && g.ID == r.ID }) {
				removed[r.URN] = nil
				continue
			}
			saved[i]["dependencies"] = replaced(r.Dependencies, removed)
			kept = append(kept, saved[i])
		}
		return kept
	})
}
