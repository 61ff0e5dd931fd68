package postgresservers

import (
	"context"
	"fmt"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// leaveFullDisk lets a replica take over before the primary's writes fail. PostgreSQL itself would refuse them until
// it crashes.
func leaveFullDisk(ctx context.Context, l kind.Leader, nodes kind.Nodes, s api.PostgresServer) error {
	next, found := roomierReplica(nodes, s)
	if !found {
		return nil
	}
	primary, _ := s.Primary()
	l.Log.Warn("the disk of a PostgreSQL primary is nearly full, switching over", "server", s.Name, "to", next.Node)
	request := postgres.Switchover(primary.Number, next.Number)
	if err := l.Store.Put(ctx, postgres.Keys(s)+postgres.SwitchoverKey, request); err != nil {
		return fmt.Errorf("move the primary of PostgreSQL server %s off a full disk: %w", s.Name, err)
	}
	return nil
}

// roomierReplica returns a replica that is in sync and has room, if the primary runs out of it.
func roomierReplica(nodes kind.Nodes, s api.PostgresServer) (next api.PostgresCopy, found bool) {
	primary, _ := s.Primary()
	if node, _ := nodes.Node(primary.Node); !node.RunsOutOfRoom() {
		return next, false
	}
	return lists.Find(s.Copies, func(c api.PostgresCopy) bool {
		node, live := nodes.Node(c.Node)
		return live && c.State == api.CopyReplica && node.HasRoom()
	})
}
