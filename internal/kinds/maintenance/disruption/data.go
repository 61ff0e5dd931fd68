package disruption

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/internal/kinds/services/containers"
)

// Only the members of a Redis server know whether they are in sync, so the check asks them.
type servers = []api.RedisServerStatus

var laggingCopies = redisservers.Problems

func (s *Stack) askServers(ctx context.Context, nodes []string) {
	for _, node := range nodes {
		s.needing = append(s.needing, redisservers.Needing(ctx, s.State, node)...)
	}
}

// dataLosses describes the data whose other copies cannot stand in for those on these nodes now.
func (s Stack) dataLosses(nodes []string) (out []string) {
	names := strings.Join(nodes, ", ")
	for _, set := range containers.DataSets(s.Target.StackFacts, nil, nil) {
		if why := s.whyNeeded(set, nodes); why != "" {
			out = append(out, fmt.Sprintf("%s needs %s: %s", set, names, why))
		}
	}
	if len(s.withRole(nodes, api.RoleData)) > 0 && s.clusterNeeds(nodes) {
		out = append(out, "the Redis Cluster needs "+names+": a shard has no other copy that is in sync and saved")
	}
	return out
}

// whyNeeded returns "" if a set can do without the nodes. One with a single copy has to, for a while. Replacing a node
// whose own member lags may be the repair.
func (s Stack) whyNeeded(set containers.DataSet, nodes []string) string {
	switch set.Kind {
	case containers.RedisServer:
		server, _ := lists.Find(s.needing, func(one api.RedisServerStatus) bool { return one.Name == set.Name })
		return server.Problem

	case containers.PostgresServer:
		late, lags := lists.Find(set.Members, func(m containers.Member) bool { return !m.InSync })
		if lags && len(lists.Without(set.InSync(), nodes)) < len(set.InSync()) {
			return "its member on " + late.Node + " is not in sync"
		}

	case containers.Volume:
		folder, _ := lists.Find(s.Status.Folders, func(f api.FolderStatus) bool { return f.Name == set.Name })
		if len(folder.Copies) > 1 && folder.Needs(nodes...) {
			return "no other copy has all its files"
		}
	}
	return ""
}

// clusterNeeds reports whether a shard has no copy in sync on another node, or its only saved copies on these.
func (s Stack) clusterNeeds(nodes []string) bool {
	shards := s.Status.Redis.Shards
	if len(shards) == 0 {
		return s.Status.Endpoint.Port > 0 // there is a cluster, but its shards are not known
	}

	stays := func(m api.ShardMember) bool { return !slices.Contains(nodes, m.Node) }
	isSaved := func(m api.ShardMember) bool {
		n := s.node(m.Node)
		return n.State != api.NodeMissing && !n.Unsaved
	}
	for _, shard := range shards {
		members := append([]api.ShardMember{shard.Primary}, shard.Replicas...)
		inSync := lists.Filter(members, func(m api.ShardMember) bool { return m.InSync && m.Node != "" })
		saved := lists.Filter(inSync, isSaved)
		if !slices.ContainsFunc(inSync, stays) || len(saved) > 0 && !slices.ContainsFunc(saved, stays) {
			return true
		}
	}
	return false
}

// onlyCopies describes the shards on these nodes that will never get another copy, because the stack is settled.
func (s Stack) onlyCopies(nodes []string) (out []string) {
	const text = "%s has the only copy of the Redis slots %s: set devctl:redis.replicas above 0, run `devctl deploy`, then try again"
	for _, node := range nodes {
		var slots []string
		for _, shard := range s.Status.Redis.Shards {
			if shard.Primary.Node == node && len(shard.Replicas) == 0 {
				slots = append(slots, shard.Slots)
			}
		}
		if len(slots) > 0 && s.Status.Healthy && s.Status.Settled {
			out = append(out, fmt.Sprintf(text, node, strings.Join(slots, ", ")))
		}
	}
	return out
}

// operations describes those that a disruption would interrupt. A stack is healthy while it is filled. A verification simply
// begins again.
func (s Stack) operations() (out []string) {
	if len(s.Target.Fillings()) > 0 || s.Target.Backups.Recovering != "" || s.Status.Backups.Restore.Running() {
		out = append(out, "a restore is not complete")
	}
	if s.Status.Backups.Backup.Running() {
		out = append(out, "a backup is in progress")
	}
	for _, d := range lists.Filter(s.Status.Backups.Drops, api.Drop.Running) {
		out = append(out, d.Operation().String()+" is in progress")
	}
	return out
}

// incomplete describes the data that is still being copied or moved.
func incomplete(st api.Status) (out []string) {
	if r := st.Redis.Resharding; r != nil {
		out = append(out, "Redis is "+r.String())
	}
	for _, n := range st.Nodes {
		if n.Unsaved {
			out = append(out, n.Name+" has a copy that is not on its disk yet")
		}
	}
	for _, s := range st.Postgres {
		if problem := s.Problem(); problem != "" && !s.Deleted {
			out = append(out, fmt.Sprintf("PostgreSQL server %s: %s", s.Name, problem))
		}
	}
	for _, f := range st.Folders {
		if slices.ContainsFunc(f.Copies, func(c api.CopyStatus) bool { return !c.Responds || !c.Complete }) {
			out = append(out, fmt.Sprintf("a copy of folder %s is not complete", f.Name))
		}
	}
	return out
}
