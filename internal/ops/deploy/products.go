package deploy

import (
	"context"
	"fmt"
	"maps"

	"devctl/api"
	"devctl/internal/clouds"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/postgresops"
	"devctl/internal/ops/redisops"
	"devctl/internal/planner"
	"devctl/stacks"
)

// arrangeServers adds the servers that the services of a deployment would create.
func arrangeServers(d *api.Target) {
	d.Postgres = postgreshost.Arrange(*d)
	d.Servers = redisservers.Arrange(*d)
}

// assumeDeployed returns what the controllers would know if a new stack ran a deployment, with its servers.
func assumeDeployed(wish api.Deployment) api.Assigned {
	d := api.Target{Deployment: wish}
	arrangeServers(&d)
	assigned := planner.Apply(nil, planner.Assignments(d, nil))
	return api.Assigned{Deployment: &wish, StackFacts: d.StackFacts, Assignments: assigned}
}

// databases returns those that exist, as SERVER/DATABASE.
func databases(now api.Assigned) (names []string) {
	for _, server := range now.Postgres {
		for _, database := range server.Databases {
			names = append(names, server.Name+"/"+database.Name)
		}
	}
	return names
}

// checkShardPorts refuses new shards on a cloud without an update, because its firewall would block them.
func checkShardPorts(want api.Deployment, now api.Assigned) error {
	if want.Facts().Firewall && want.Redis.Shards > max(now.Deployment.Redis.Shards, api.AssignedShards(now.Assignments)) {
		return ops.WithNext(fmt.Errorf("deploy on stack %q, nothing was changed: new Redis shards need ports in the firewall", want.Stack), "%s opens them", "up")
	}
	return nil
}

// ForImages returns a copy of the spec that knows which images the stack needs. A local stack keeps PostgreSQL after its last service
// has stopped using it. Several machines may deploy a stack on a cloud, so only its spec can say that.
func (own Services) ForImages(spec *stacks.Spec) *stacks.Spec {
	spec = compose.WithServices(*spec, own.Environ())
	last, _ := own.readRecord(spec.Stack) // there may be none
	if last.Deployment != nil && clouds.Driver(spec.Provider).HostImages {
		spec.LastImages = last.Deployment.Images
	}
	if last.Deployment != nil && postgreshost.On(*last.Deployment) && clouds.Driver(spec.Provider).HostImages {
		settings := map[string]any{postgreshost.Setting: new(true)}
		maps.Copy(settings, spec.Settings)
		spec.Settings = settings
	}
	return spec
}

// AwaitPrimaries waits until each database takes writes. A deployment itself does not.
func (d Deploy) AwaitPrimaries(ctx context.Context, st api.Status) (api.Status, error) {
	return postgresops.AwaitPrimaries(ctx, d.Stack, st, d.Timeout)
}

// AwaitServers waits for the servers that restart in the background after a deployment, and returns the latest status.
func (d Deploy) AwaitServers(ctx context.Context, st api.Status) (_ api.Status, err error) {
	if err := postgresops.AwaitRestarts(ctx, d.Stack, st); err != nil {
		return st, err
	}
	if len(st.Postgres) > 0 {
		postgresops.AwaitRoutes(ctx, d.Stack, st, d.Outputs.Endpoint.Address)
		if st, err = d.Stack.Status(ctx); err != nil {
			return st, err
		}
	}
	if st, err = d.AwaitPrimaries(ctx, st); err != nil {
		return st, err
	}
	return redisops.AwaitPrimaries(ctx, d.Stack, st, d.Timeout)
}
