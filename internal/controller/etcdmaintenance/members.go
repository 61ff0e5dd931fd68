package etcdmaintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"devctl/api"
	"devctl/internal/controller/periodic"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
)

const (
	membersLook = 5 * time.Second // between two checks of etcd's members
	// membersGrace is how many checks in a row must find a member gone before it is removed. Only checks that etcd's
	// quorum answered count.
	membersGrace = 6
	// learnerGrace is the same for a learner. It is longer, because a node may join before it is deployed to. But etcd only accepts
	// one learner, so a lost one would keep all new main nodes out.
	learnerGrace = 60
)

func grace(m store.Member) int {
	if m.Learner {
		return learnerGrace
	}
	return membersGrace
}

// ReapMembers removes the etcd members of main nodes that the stack no longer has. They would still
// count for every quorum. A member that is replaced is removed by its replacement.
func ReapMembers(db *store.Store) periodic.Job {
	absences := map[store.Member]int{}
	check := func(ctx context.Context) error { return reapMembersOnce(ctx, db, absences) }
	return periodic.Job{Goal: "remove the etcd members of deleted main nodes", Interval: membersLook, Check: check}
}

// reapMembersOnce checks once. absences counts in how many earlier checks each member was gone.
func reapMembersOnce(ctx context.Context, db *store.Store, absences map[store.Member]int) error {
	members, err := db.Members(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(members, func(m store.Member) bool { return !m.Answers }) { // the state may be large
		clear(absences)
		return nil
	}
	s, err := db.Read(ctx)
	if err != nil {
		return err
	}
	for _, m := range periodic.LongGone(surplus(s, members), absences, grace) {
		ctx, cancel := context.WithTimeout(ctx, store.Timeout)
		_, err := db.Etcd.MemberRemove(ctx, m.ID)
		cancel()
		if err != nil && !errors.Is(err, rpctypes.ErrMemberNotFound) {
			return fmt.Errorf("remove etcd member %s: %w", m.Name, err)
		}
		db.Log.Info("removed the etcd member of a deleted main node", "node", m.Name)
	}
	return nil
}

// surplus returns the members that do not respond and whose main nodes neither live nor are in the deployment.
func surplus(s state.State, members []store.Member) []store.Member {
	if s.Deployment == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(members), func(m store.Member) bool {
		_, lives := s.Node(m.Name)
		wanted := slices.ContainsFunc(s.Deployment.Nodes, func(id api.Identity) bool { return id.Name == m.Name })
		return m.Answers || lives || wanted
	})
}
