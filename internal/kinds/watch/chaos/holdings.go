package chaos

import (
	"maps"
	"slices"

	"devctl/api"
)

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
