package balancer

import (
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

// Spec returns the settings of the load balancers. A shard that has left the deployment keeps its port until its members are gone.
func Spec(d api.Deployment, current []api.Assignment) api.BalancerSpec {
	if d.Balancer.Shards > 0 {
		d.Balancer.Shards = max(d.Balancer.Shards, api.AssignedShards(current))
	}
	return d.Balancer
}

// ServesShards reports whether the load balancer of a node has a port and a primary for each shard.
func ServesShards(n api.NodeRecord, d api.Deployment, current []api.Assignment) bool {
	spec, lb := Spec(d, current), n.LoadBalancer
	return lb != nil && lb.Up >= spec.Shards &&
		slices.ContainsFunc(haproxy.Files(spec, n.Identity), func(f api.File) bool { return lb.Config != "" && haproxy.ConfigID(f.Content) == lb.Config })
}

// leads reports whether a member is the primary of its shard. A new shard gets clients before its first slot is complete. So a primary
// without slots counts too, if all other members follow it.
func leads(m api.RedisPlace, p api.Placement, nodes kind.Nodes) bool {
	reports := func(node string, fits func(api.RedisInstance) bool) bool {
		n, _ := nodes.Node(node)
		return slices.ContainsFunc(n.Redis, func(r api.RedisInstance) bool { return r.Shard == m.Shard && fits(r) })
	}
	return reports(m.Node, func(own api.RedisInstance) bool {
		follows := func(r api.RedisInstance) bool { return r.Role == "replica" && r.PrimaryID == own.NodeID }
		return own.Role == "primary" && (own.Slots > 0 || own.State == "ok" && !slices.ContainsFunc(p.Redis, func(other api.RedisPlace) bool {
			return other.Shard == m.Shard && other != m && !reports(other.Node, follows)
		}))
	})
}
