// Package ownservers compares the user's own servers with the state of their stack.
package ownservers

import (
	"context"

	"devctl/internal/clouds/servers"
	"devctl/internal/clouds/servers/serversdriver"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// Survey checks the servers of a spec, before the program reads it.
func Survey(ctx context.Context, own *servers.Cloud, spec *stacks.Spec, state stackstate.State) error {
	if spec == nil || len(spec.Servers) == 0 {
		return nil
	}
	saved, err := stackstate.ReadCloud(ctx, state)
	if err != nil {
		return err
	}
	return own.Survey(ctx, spec, saved.Id, serversdriver.StateIn(saved.Resources))
}

// RemoveStrays removes the nodes that a killed update has installed, and not saved in the state.
func RemoveStrays(ctx context.Context, own *servers.Cloud, state stackstate.State) error {
	if len(own.Targets) == 0 {
		return nil
	}
	saved, err := stackstate.ReadCloud(ctx, state)
	if err != nil {
		return err
	}
	return own.Sweep(ctx, saved.Id, serversdriver.StateIn(saved.Resources).Installed)
}
