package cli

import (
	"context"

	"devctl/internal/cli/session"
	"devctl/internal/clouds/servers"
	"devctl/internal/clouds/servers/serversdriver"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// newServers returns what reaches the user's own servers, if the stack has any.
func newServers(ctx context.Context, d *session.Session) *servers.Cloud {
	own := &servers.Cloud{Stop: ctx.Done(), Warn: d.Warnf, Targets: map[string]string{}}
	if spec, err := d.Spec(); err == nil { // destroy works without one
		for name, s := range spec.Servers {
			own.Targets[name] = s.SSH
		}
	}
	return own
}

// survey checks the servers of a spec, before the program reads it.
func survey(ctx context.Context, own *servers.Cloud, spec *stacks.Spec, state stackstate.State) error {
	if spec == nil || len(spec.Servers) == 0 {
		return nil
	}
	saved, err := stackstate.ReadCloud(ctx, state)
	if err != nil {
		return err
	}
	return own.Survey(ctx, spec, saved.Id, serversdriver.StateIn(saved.Resources))
}
