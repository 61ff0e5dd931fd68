package engine

import (
	"context"
	"fmt"
	"strings"

	"devctl/components"
)

// Unprotect lets Pulumi delete the resources of devctl's components. The program's own resources stay as they are.
func (s *Stack) Unprotect(ctx context.Context) error {
	state, err := s.Export(ctx)
	if err == nil {
		state, err = unprotected(state)
	}
	if err == nil {
		err = s.Import(ctx, state, false)
	}
	if err != nil {
		return fmt.Errorf("unprotect the cluster of stack %q: %w", s.options.Stack, err)
	}
	return nil
}

func unprotected(exported []byte) ([]byte, error) {
	return rewritten(exported, func(known []stateResource, saved []savedResource) []savedResource {
		for i, r := range known {
			if strings.Contains(r.URN, components.TypePrefix) {
				delete(saved[i], "protect")
			}
		}
		return saved
	})
}
