package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/components"
)

// Unprotect lets Pulumi delete the resources of these types in devctl's components. The program's own resources stay as they are,
// also a database that it has put below the cluster.
func (s *Stack) Unprotect(ctx context.Context, types []string) error {
	state, err := s.Export(ctx)
	if err == nil {
		state, err = unprotected(state, types)
	}
	if err == nil {
		err = s.Import(ctx, state, false)
	}
	if err != nil {
		return fmt.Errorf("unprotect the cluster of stack %q: %w", s.options.Stack, err)
	}
	return nil
}

func unprotected(exported []byte, types []string) ([]byte, error) {
	return rewritten(exported, func(known []stateResource, saved []savedResource) []savedResource {
		for i, r := range known {
			if strings.Contains(r.URN, components.TypePrefix) && slices.Contains(types, r.Type) {
				delete(saved[i], "protect")
			}
		}
		return saved
	})
}
