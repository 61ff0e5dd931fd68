package etcdmaintenance

import (
	"context"
	"fmt"
	"slices"

	"devctl/internal/base/lists"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// avoidPrimaries gives etcd's leadership to a machine without a primary whose failover needs etcd. A new leader renews
// all leases, so the loss of both would take twice as long.
func avoidPrimaries(ctx context.Context, db *store.Store) error {
	s, err := db.Look(ctx)
	if err != nil || s.Deployment == nil {
		return err
	}
	primaries := kinds.LeasedPrimaries(s.Values)
	if !slices.Contains(primaries, db.Self.Name) {
		return nil
	}
	members, err := db.Members(ctx)
	if err != nil {
		return err
	}
	leader, next, found := betterLeader(members, primaries, kind.Resting(s.Values, s.Nodes))
	if !found {
		return nil
	}
	if err := moveLeader(ctx, db, leader, next); err != nil {
		return err
	}
	db.Log.Info("another etcd member leads, because this machine has a primary", "member", next.Name)
	return nil
}

// betterLeader returns a member on a machine that stays and has no primary, if the leader's has one and all are healthy.
func betterLeader(members []store.Member, primaries, resting []string) (leader, next store.Member, found bool) {
	leader, _ = lists.Find(members, func(m store.Member) bool { return m.Leader })
	if !slices.Contains(primaries, leader.Name) || slices.ContainsFunc(members, func(m store.Member) bool { return !m.Healthy }) {
		return leader, next, false
	}
	next, found = lists.Find(members, func(m store.Member) bool {
		return !slices.Contains(primaries, m.Name) && !slices.Contains(resting, m.Name)
	})
	return leader, next, found
}

func moveLeader(ctx context.Context, db *store.Store, leader, next store.Member) error {
	direct, err := discovery.Dial([]string{leader.URL}, db.TLS) // only the leader accepts this request
	if err != nil {
		return fmt.Errorf("connect to etcd's leader: %w", err)
	}
	defer func() { _ = direct.Close() }()
	ctx, cancel := context.WithTimeout(ctx, store.Timeout)
	defer cancel()
	if _, err := direct.MoveLeader(ctx, next.ID); err != nil {
		return fmt.Errorf("make etcd member %s the leader: %w", next.Name, err)
	}
	return nil
}
