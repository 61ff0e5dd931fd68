package rediscluster

import (
	"fmt"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/kinds/kind"
)

// supports refuses another number of shards during an upgrade. An old controller that becomes the leader finds each primary by its
// initial slots, and an old load balancer does not know the primary of a new shard.
func supports(before, after api.Deployment, nodes kind.Nodes) error {
	from := before.Redis.Shards
	to := after.Redis.Shards
	for _, n := range nodes {
		if from > 0 && from != to && version.Resharding.MissingIn(n.Version) {
			return fmt.Errorf("the number of Redis shards cannot change from %d to %d while %s runs devctl %s", from, to, n.Name, n.Version)
		}
	}
	return nil
}
