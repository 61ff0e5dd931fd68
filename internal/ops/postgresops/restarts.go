package postgresops

import (
	"context"

	"devctl/api"
	"devctl/internal/ops"
)

// AwaitRestarts waits until all members run their current units, so that no primary moves after a command has ended.
// A server that is broken or slow only causes a warning.
func AwaitRestarts(ctx context.Context, s ops.Stack, st api.Status) error {
	for _, server := range st.Postgres {
		_, leads := server.Primary()
		if !leads || server.Deleted || restarting(ctx, s, server.Name) == "" {
			continue
		}
		s.Show.Start("Updating PostgreSQL server " + server.Name)
		err := poll(ctx, s, server.Name, "has restarted", ops.HealTimeout, func(ctx context.Context) string {
			return restarting(ctx, s, server.Name)
		})
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			s.Show.Done("Stopped waiting for PostgreSQL server " + server.Name)
			s.Say("warning: its members are still changing. `devctl status` shows them.")
			continue
		}
		s.Show.Done("Updated PostgreSQL server " + server.Name)
	}
	return nil
}

// restarting says why a server still changes, or returns "". Members on lost nodes do not count.
func restarting(ctx context.Context, s ops.Stack, name string) string {
	switch now, err := s.API.Postgres(ctx, name); {
	case err != nil:
		return err.Error()
	case now.Applied || len(now.Awaits) > 0:
		return ""
	}
	return "its members change one at a time"
}
