package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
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

func (m member) grace() int {
	if m.learner {
		return learnerGrace
	}
	return membersGrace
}

// reapMembers removes the etcd members of main nodes that the stack no longer has, until ctx ends. They would still
// count for every quorum. A member that is replaced is removed by its replacement.
func (l *leader) reapMembers(ctx context.Context) error {
	absences := map[member]int{}
	for range backoff.Ticks(ctx, membersLook) {
		if err := l.reapMembersOnce(ctx, absences); err != nil && ctx.Err() == nil {
			l.log.Warn("cannot remove the etcd members of deleted main nodes, retrying", "error", err)
		}
	}
	return context.Cause(ctx)
}

// reapMembersOnce checks once. absences counts in how many earlier checks each member was gone.
func (l *leader) reapMembersOnce(ctx context.Context, absences map[member]int) error {
	s, err := l.read(ctx)
	if err != nil {
		return err
	}
	members, err := l.members(ctx)
	if err != nil {
		return err
	}
	for _, m := range longGone(s.surplus(members), absences, member.grace) {
		ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
		_, err := l.etcd.MemberRemove(ctx, m.id)
		cancel()
		if err != nil && !errors.Is(err, rpctypes.ErrMemberNotFound) {
			return fmt.Errorf("remove etcd member %s: %w", m.name, err)
		}
		l.log.Info("removed the etcd member of a deleted main node", "node", m.name)
	}
	return nil
}

// surplus returns the members that do not respond and whose main nodes neither live nor are in the deployment.
func (s state) surplus(members []member) []member {
	if s.deployment == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(members), func(m member) bool {
		_, lives := s.node(m.name)
		wanted := slices.ContainsFunc(s.deployment.Nodes, func(id api.Identity) bool { return id.Name == m.name })
		return m.answers || lives || wanted
	})
}

// votes returns how many members have a vote, and how many of them are healthy.
func votes(members []member) (voters, healthy int) {
	for _, m := range members {
		voters, healthy = voters+kind.Bit(!m.learner), healthy+kind.Bit(m.healthy)
	}
	return voters, healthy
}
