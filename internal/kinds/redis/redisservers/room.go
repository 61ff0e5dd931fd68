package redisservers

import (
	"context"
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
)

// leaveFullDisk lets a replica take over before the primary's writes fail. The Sentinels do not replace a primary that
// still answers. primary is the address that they name.
func (s state) leaveFullDisk(ctx context.Context, l kind.Leader, one api.RedisServer, primary string) error {
	if !slices.ContainsFunc(s.Nodes, api.NodeRecord.RunsOutOfRoom) || !s.replicasHaveRoom(one) {
		return nil
	}
	replicas := s.copies(one)
	if replicas[one.Primary] != primary { // a failover has just happened
		return nil
	}
	delete(replicas, one.Primary)
	if err := l.Confirm(ctx); err != nil {
		return err
	}
	l.Log.Warn("the disk of a Redis primary is nearly full, switching over", "server", one.Name)
	return redis.HandOver(ctx, s.sentinels(), s.manager, one.Group, primary, slices.Collect(maps.Values(replicas)), nil)
}

// replicasHaveRoom reports whether a server's primary runs out of room, and its replicas have some. The Sentinels may
// choose any replica that runs.
func (s state) replicasHaveRoom(one api.RedisServer) bool {
	var isFull, hasReplica bool
	for _, a := range s.assigned(one) {
		switch node, live := s.Node(a.Node); {
		case a.Instance.Number == one.Primary:
			isFull = node.RunsOutOfRoom()
		case !live:
		case !node.HasRoom():
			return false
		case s.Units[a.Node][a.Unit].Ready():
			hasReplica = true
		}
	}
	return isFull && hasReplica && !one.Deleted
}
