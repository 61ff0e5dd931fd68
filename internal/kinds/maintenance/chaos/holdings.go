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
		quorum("the Redis Sentinels", len(hosts[api.ServiceSentinel]), hosts[api.ServiceSentinel]),
		holding{hosts[api.ServiceBalancer], 1, "it has the last load balancer"})
	counted := map[string]bool{} // volumes
	for _, s := range g.Deployment.Servers {
		if !s.Deleted {
			out = append(out, copies("Redis server "+s.Name, hosts[s.Service()]...))
		}
		for number := range s.Copies() {
			counted[api.CopyVolume(s.Service(), number+1)] = true
		}
	}
	for _, s := range g.Status.Postgres {
		var good []string
		for _, c := range s.Copies {
			if counted[s.Volume(c.Number)] = true; c.InSync() {
				good = append(good, c.Node)
			}
		}
		out = append(out, copies("PostgreSQL server "+s.Name, good...))
	}
	for _, f := range g.Status.Folders {
		counted[f.Name] = true
	}
	for _, name := range slices.Sorted(maps.Keys(g.Deployment.Volumes)) {
		if node, _ := api.SplitLocation(g.Deployment.Volumes[name]); !counted[name] {
			out = append(out, copies("volume "+name, node))
		}
	}
	return out
}

// shards returns the holdings of the Redis Cluster. Only a majority of its primaries can elect a new one.
func (g guard) shards() (out []holding) {
	var primaries []string
	for _, s := range g.Status.Redis.Shards {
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
