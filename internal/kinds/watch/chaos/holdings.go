package chaos

import (
	"fmt"
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/redis/redisservers"
)

// serverProblems finds the Redis servers whose copies are not all in sync. So in a healthy stack, each assigned copy is a good one.
var serverProblems = redisservers.Problems

// holdings returns all that the stack must keep, except replicated folders.
func (g guard) holdings() []holding {
	hosts := map[string][]string{} // by service
	for _, a := range g.assignments {
		if !a.Once() {
			hosts[a.Service] = append(hosts[a.Service], a.Node)
		}
	}
	out := append(g.shards(),
		quorum("etcd's members", g.status.Etcd.Members, g.status.Etcd.Voters),
		quorum("the Redis Sentinels", len(hosts[api.ServiceSentinel]), hosts[api.ServiceSentinel]),
		holding{hosts[api.ServiceBalancer], 1, "it has the last load balancer"})
	counted := map[string]bool{} // volumes
	for _, s := range g.deployment.Servers {
		out = append(out, copies("Redis server "+s.Name, hosts[s.Service()]...))
		for number := range s.Copies() {
			counted[api.CopyVolume(s.Service(), number+1)] = true
		}
	}
	for _, s := range g.status.Postgres {
		var good []string
		for _, c := range s.Copies {
			if counted[s.Volume(c.Number)] = true; c.InSync() {
				good = append(good, c.Node)
			}
		}
		out = append(out, copies("PostgreSQL server "+s.Name, good...))
	}
	for _, f := range g.status.Folders {
		counted[f.Name] = true
	}
	for _, name := range slices.Sorted(maps.Keys(g.deployment.Volumes)) {
		if node, _ := api.SplitLocation(g.deployment.Volumes[name]); !counted[name] {
			out = append(out, copies("volume "+name, node))
		}
	}
	return out
}

// shards returns the holdings of the Redis Cluster. Only a majority of its primaries can elect a new one.
func (g guard) shards() (out []holding) {
	var primaries []string
	for _, s := range g.status.Redis.Shards {
		primaries = append(primaries, s.Primary.Node)
		good := []string{s.Primary.Node}
		for _, r := range s.Replicas {
			if r.InSync {
				good = append(good, r.Node)
			}
		}
		out = append(out, copies("the Redis slots "+s.Slots, good...))
	}
	return append(out, quorum("the Redis Cluster's primaries", len(primaries), primaries))
}

// backups describes the backups and restores that a fault would interrupt. A stack is healthy while it is filled.
func (g guard) backups() (out []string) {
	partial := slices.ContainsFunc(g.deployment.Servers, func(s api.RedisServer) bool { return s.Restoring != "" })
	if partial || g.deployment.Backups.Recovering != "" || g.status.Backups.Restore.Running() {
		out = append(out, "a restore is not complete")
	}
	if g.status.Backups.Backup.Running() {
		out = append(out, "a backup is in progress")
	}
	return out
}

// incomplete describes the data that is still being copied or moved.
func (g guard) incomplete() (out []string) {
	if r := g.status.Redis.Resharding; r != nil {
		out = append(out, "Redis is "+r.String())
	}
	for _, n := range g.status.Nodes {
		if n.Unsaved {
			out = append(out, n.Name+" has a copy that is not on its disk yet")
		}
	}
	for _, s := range g.status.Postgres {
		if problem := s.Problem(); problem != "" && !s.Deleted {
			out = append(out, fmt.Sprintf("PostgreSQL server %s: %s", s.Name, problem))
		}
	}
	for _, f := range g.status.Folders {
		if slices.ContainsFunc(f.Copies, func(c api.CopyStatus) bool { return !c.Responds || !c.Complete }) {
			out = append(out, fmt.Sprintf("a copy of folder %s is not complete", f.Name))
		}
	}
	return out
}
