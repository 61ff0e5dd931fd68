package postgresservers

import (
	"context"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// handOver lets a replica take over before the primary's writes fail, because its node reboots or its disk is full.
// PostgreSQL itself would refuse writes to a full disk until it crashes.
func handOver(ctx context.Context, l kind.Leader, now kind.State, s api.PostgresServer) error {
	next, found := betterReplica(now, s)
	if !found {
		return nil
	}
	primary, _ := s.Primary()
	l.Log.Warn("the node of a PostgreSQL primary reboots or runs out of disk space, switching over", "server", s.Name, "to", next.Node)
	request := postgres.Switchover(primary.Number, next.Number)
	if err := l.Store.Put(ctx, postgres.Keys(s)+postgres.SwitchoverKey, request); err != nil {
		return fmt.Errorf("move the primary of PostgreSQL server %s off %s: %w", s.Name, primary.Node, err)
	}
	return nil
}

// betterReplica returns a replica that is in sync, has room and stays, if the primary's node is vacated or runs out of room.
func betterReplica(now kind.State, s api.PostgresServer) (next api.PostgresCopy, found bool) {
	primary, _ := s.Primary()
	if node, _ := now.Node(primary.Node); !node.RunsOutOfRoom() && !slices.Contains(now.Vacated(), primary.Node) {
		return next, false
	}
	resting := kind.Resting(now.Values, now.Nodes)
	return lists.Find(s.Copies, func(c api.PostgresCopy) bool {
		node, live := now.Node(c.Node)
		return live && c.State == api.CopyReplica && node.HasRoom() && !slices.Contains(resting, c.Node)
	})
}
