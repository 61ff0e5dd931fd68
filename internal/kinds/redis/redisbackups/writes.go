package redisbackups

import (
	"context"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/rediscluster"
)

var wholeCluster = rediscluster.Subject

// checkGates fails until all members that run give clients the access that the drops allow.
func checkGates(_ context.Context, _ kind.Controller, s kind.State, selected func(api.DropSubject) bool) error {
	if !selected(wholeCluster) {
		return nil
	}

	gate := rediscluster.Gate(s.Stored())
	for _, a := range s.Assignments {
		n, live := s.Node(a.Node)
		responds := slices.ContainsFunc(n.Redis, func(r api.RedisInstance) bool { return r.Shard == a.Shard })
		isDown := !live || !responds && s.Units[a.Node][a.Unit].Failed()
		if a.Shard > 0 && !isDown && !(gate.IsIn(a) && s.Done(a)) {
			return fmt.Errorf("shard %d of the Redis Cluster on %s has not changed the access of clients yet", a.Shard, a.Node)
		}
	}
	return nil
}
