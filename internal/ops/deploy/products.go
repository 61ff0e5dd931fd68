package deploy

import (
	"fmt"
	"maps"

	"devctl/api"
	"devctl/internal/clouds"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// arrangeServers returns the servers of a deployment, with those that its services would create.
func arrangeServers(d api.Deployment) []api.RedisServer { return redisservers.Arrange(d) }

// checkShardPorts refuses new shards on a cloud without an update, because its firewall would block them.
func checkShardPorts(want api.Deployment, now api.Assigned) error {
	if want.Endpoint.Platform.Cloud() && want.Redis.Shards > max(now.Deployment.Redis.Shards, api.AssignedShards(now.Assignments)) {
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
