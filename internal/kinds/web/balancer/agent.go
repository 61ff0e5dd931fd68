package balancer

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/liveness"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/endpoint"
	"devctl/internal/proxy/haproxy"
	"devctl/units"
)

// runAgent keeps the servers of the node's HAProxy in line with the node records, and checks whether the node holds the
// virtual IP. A worker without HAProxy does not follow the records, because etcd would send them every second.
func runAgent(ctx context.Context, n kind.Node) error {
	tick := time.NewTicker(n.Pace())
	defer tick.Stop()

	w := worker{Node: n}
	for {
		tick.Reset(n.Pace())
		if w.balances() {
			if err := w.follow(ctx); err != nil {
				return err
			}
		}
		w.report(observation{holds: holdsEndpoint(n.Assigned())})

		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
	}
}

// probe returns the probe of a load balancer.
func probe(_ api.Identity, a api.Assignment) liveness.Probe {
	if a.Unit != haproxy.UnitName {
		return nil
	}
	return haproxy.Probe
}

// worker is a node that may run HAProxy.
type worker struct {
	kind.Node
	last   observation // what was reported
	losses losses
}

// observation is what a worker sees.
type observation struct {
	lb     *api.LoadBalancer // nil if HAProxy does not answer
	holds  bool              // this node has the endpoint's address
	unheld bool              // no node reports that it has it
	losses int               // how often the address has left this node lately
}

func (w *worker) report(now observation) {
	now.losses = w.losses.count(time.Now(), w.last.holds && !now.holds)
	w.Report(now.after(w.last))
	w.last = now
}

// after returns what to report after an earlier observation.
func (o observation) after(last observation) kind.Report {
	lbChanged := (o.lb == nil) != (last.lb == nil) || o.lb != nil && *o.lb != *last.lb
	lacksServers := o.lb != nil && o.lb.Up < o.lb.Backends
	lacksHolder := o.unheld && !o.holds

	return kind.Report{
		Fill: func(r *api.NodeRecord) {
			r.LoadBalancer = o.lb
			r.HoldsEndpoint = o.holds
			r.EndpointLosses = o.losses
		},
		News:  o.holds != last.holds || lbChanged,
		Moves: lacksServers || lacksHolder,
	}
}

// balances reports whether HAProxy is assigned to the node.
func (w *worker) balances() bool { return slices.ContainsFunc(w.Assigned(), Runs) }

// servers returns the members that their own nodes report as primaries. A shard without such a report may still have a
// primary. It keeps its known server, and gets another member that may take over. These are also returned as unsure.
func servers(p api.Placement, nodes []api.NodeRecord, known []netip.AddrPort) (out, unsure []netip.AddrPort) {
	for _, m := range p.Redis {
		if leads(m, p, nodes) {
			out = append(out, m.Address)
		}
	}
	reported := slices.Clone(out)

	// An agent that has just started knows no server. Without any, HAProxy keeps those that it has.
	for _, m := range p.Redis {
		if len(reported) > 0 && ofShard(known, m.Address) == 0 && mayLead(m, nodes) {
			known = append(slices.Clip(known), m.Address)
		}
	}

	members := slices.Clone(known)
	for _, m := range p.Redis {
		members = append(members, m.Address)
	}
	for _, m := range members {
		if ofShard(reported, m) == 0 && ofShard(known, m) > 0 && ofShard(out, m) < haproxy.SlotsPerShard && !slices.Contains(out, m) {
			out = append(out, m)
		}
	}
	return out, out[len(reported):]
}

// mayLead reports whether a member's node is silent, while a replica shows that its shard has a primary.
func mayLead(m api.RedisPlace, nodes []api.NodeRecord) bool {
	follows := func(r api.RedisInstance) bool { return r.Shard == m.Shard && r.Role == "replica" }
	return !slices.ContainsFunc(nodes, func(n api.NodeRecord) bool { return n.Name == m.Node }) &&
		slices.ContainsFunc(nodes, func(n api.NodeRecord) bool { return slices.ContainsFunc(n.Redis, follows) })
}

// ofShard counts the servers that belong to the same shard as a member.
func ofShard(servers []netip.AddrPort, member netip.AddrPort) int {
	return lists.Count(servers, func(s netip.AddrPort) bool { return s.Port() == member.Port() })
}

// holders returns the load balancers that report that they have the endpoint's address.
func holders(p api.Placement, nodes []api.NodeRecord) []string {
	var out []string
	for _, n := range nodes {
		if n.HoldsEndpoint && slices.Contains(p.Balancers, n.Name) {
			out = append(out, n.Name)
		}
	}
	return out
}

// other returns the first name that is not self, or "" if there is none.
func other(names []string, self string) string {
	for _, name := range names {
		if name != self {
			return name
		}
	}
	return ""
}

// holdsEndpoint reports whether this node has the endpoint's address. The address is on an interface, or the cloud that
// moves it has confirmed this node as its holder.
func holdsEndpoint(assigned []api.Assignment) bool {
	return slices.ContainsFunc(assigned, func(a api.Assignment) bool {
		return a.Endpoint != "" && (hasAddress(a.Endpoint) || endpoint.Reported(api.EndpointFile) == a.Endpoint)
	})
}

func hasAddress(address string) bool {
	want := net.ParseIP(address)
	addresses, err := net.InterfaceAddrs()
	if err != nil || want == nil {
		return false
	}
	for _, a := range addresses {
		if ip, ok := a.(*net.IPNet); ok && ip.IP.Equal(want) {
			return true
		}
	}
	return false
}

// behind reports whether the load balancer of this node runs another configuration than the one in its file.
func behind(lb api.LoadBalancer) bool {
	text, err := os.ReadFile(units.Config(haproxy.UnitName, "haproxy.cfg"))
	return err == nil && lb.Config != "" && lb.Config != haproxy.ConfigID(string(text))
}
