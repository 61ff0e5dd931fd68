package redisbackups

import (
	"context"
	"errors"
	"fmt"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/redis"
	topology "devctl/internal/redis/cluster"
)

// wholeCluster is the subject of its drops.
var wholeCluster = api.DropCluster.Named("")

// forbidWrites makes the cluster of a closed stack read-only. While its keys are replaced, clients cannot read them either. They
// may reach its members without a proxy.
func forbidWrites(ctx context.Context, c kind.Controller, s kind.State, closed api.StackFacts) error {
	switch {
	case closed.IsClosed(api.WholeStack):
		return setAccess(ctx, c, s, topology.ReadOnly)
	case closed.IsClosed(wholeCluster):
		return setAccess(ctx, c, s, topology.NoAccess)
	}
	return nil
}

// allowWrites undoes forbidWrites. It fails while a node is away, whose member may come back without a restart.
func allowWrites(ctx context.Context, c kind.Controller, s kind.State, opens func(api.DropSubject) bool) error {
	if !opens(wholeCluster) {
		return nil
	}

	err := setAccess(ctx, c, s, topology.FullAccess)
	for _, a := range s.Assignments {
		if a.Shard > 0 && !s.Live(a.Node) {
			return errors.Join(err, fmt.Errorf("%s does not respond", a.Node))
		}
	}
	return err
}

// setAccess changes the rights of clients at all members that run.
func setAccess(ctx context.Context, c kind.Controller, s kind.State, access topology.Access) (failures error) {
	for _, a := range s.Assignments {
		n, live := s.Node(a.Node)
		if a.Shard == 0 || !live || s.Units[a.Node][a.Unit].Failed() {
			continue
		}

		admin, err := rediscluster.Admin(ctx, c)
		if err != nil {
			return err
		}
		address := kind.HostPort(n.Address, api.RedisPort(a.Shard))
		if _, err := redis.Once(ctx, address, admin, topology.SetAccess(s.Deployment.Redis, access)...); err != nil {
			failures = errors.Join(failures, fmt.Errorf("ask shard %d of the Redis Cluster on %s: %w", a.Shard, a.Node, err))
		}
	}
	return failures
}
