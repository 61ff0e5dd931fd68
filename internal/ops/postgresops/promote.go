package postgresops

import (
	"context"
	"time"

	"devctl/api"
	"devctl/internal/ops"
	"devctl/internal/postgres"
)

// WithWayToPrimary adds the next step to an error that a server without a primary has caused.
func WithWayToPrimary(err error, server api.PostgresServer) error {
	var commands []string
	next := postgres.WayToPrimary(server, func(args string) string {
		commands = append(commands, args)
		return "%s"
	})
	return ops.WithNext(err, next, commands...)
}

// PlanPromotion returns the member that Promote should get. It fails while the server has a primary.
func PlanPromotion(ctx context.Context, s ops.Stack, name string) (api.PostgresPromotion, error) {
	if _, err := s.API.Postgres(ctx, name); err != nil {
		return api.PostgresPromotion{}, err
	}
	return s.API.PlanPromotion(ctx, name)
}

// Promote makes the member on a node the primary of a server that has none. It waits until clients reach it.
func Promote(
	ctx context.Context, s ops.Stack, name, node, endpoint string, timeout time.Duration,
) (now api.PostgresAccess, err error) {
	if err := s.API.Promote(ctx, api.SwitchoverRequest{Name: name, Node: node}); err != nil {
		return now, err
	}
	s.Show.Start("Promoting the member of " + name + " on " + node)
	err = poll(ctx, s, name, "has its primary on "+node, timeout, func(ctx context.Context) string {
		if now, err = s.API.Postgres(ctx, name); err != nil {
			return err.Error()
		}
		if primary, _ := now.Primary(); primary.Node != node {
			return node + " has not taken over yet"
		}
		return unreachable(ctx, s, now, endpoint)
	})
	if err == nil {
		s.Show.Done("The primary of " + name + " is on " + node)
	}
	return now, err
}

// reportPolls is how many seconds the members of a server get to report again, and to elect a primary.
const reportPolls = 30

// WithoutPrimary returns the servers that find no primary by themselves after a restore of etcd.
func WithoutPrimary(ctx context.Context, s ops.Stack, st api.Status) (stuck []api.PostgresServer, err error) {
	for range reportPolls {
		stuck, err = listWithoutPrimary(ctx, s, st.Postgres)
		if err == nil && len(stuck) == 0 {
			return nil, nil
		}
		if !s.Pause(ctx, time.Second) {
			return nil, ctx.Err()
		}
	}
	return stuck, err
}

// listWithoutPrimary asks for each server, because the states in the status may still be those of the snapshot.
func listWithoutPrimary(ctx context.Context, s ops.Stack, all []api.PostgresServer) ([]api.PostgresServer, error) {
	var found []api.PostgresServer
	for _, server := range all {
		if server.Deleted {
			continue
		}
		now, err := s.API.Postgres(ctx, server.Name)
		if err != nil {
			return nil, err
		}
		if _, leads := now.Primary(); !leads {
			found = append(found, now.PostgresServer)
		}
	}
	return found, nil
}
