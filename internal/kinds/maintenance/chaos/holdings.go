package chaos

import (
	"devctl/api"
	"devctl/internal/kinds/services/containers"
)

// holdings returns all that the stack must keep, except replicated folders. Each of their copies may have other files.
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

	for _, set := range containers.DataSets(g.Target.StackFacts, g.assignments, g.units) {
		if set.Kind != containers.Volume || set.IsPlain() {
			out = append(out, copies(set.String(), set.InSync()...))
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
