// Package balancer runs HAProxy in front of the Redis primaries on some workers, and keeps the endpoint's address at one of
// them.
package balancer

import (
	"fmt"
	"net/netip"
	"slices"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/endpoint"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/proxy/keepalived"
	"devctl/units"
)

// Kind is the load balancer.
var Kind = kind.Kind{
	Units: place,
	Spec:  kind.Spec{Images: images, Ports: ports},
	Access: kind.Access{
		Rights: rights, Passwords: []kind.Password{{Secret: api.SecretStats, Former: api.SecretFormerStats}},
	},
	Health: kind.Health{Status: status},
	Agent:  kind.Agent{Roles: []api.Role{api.RoleWorker}, Run: runAgent, Probe: probe, Measure: measure},
}

func images(api.Deployment) []kind.Image {
	return []kind.Image{{Name: "haproxy", Role: api.RoleWorker}, {Name: "keepalived", Role: api.RoleWorker}}
}

func ports(d api.Deployment) []kind.Port {
	return slices.Concat(
		[]kind.Port{{Name: "vrrp", Role: api.RoleWorker, Protocol: "vrrp", From: []api.Role{api.RoleWorker}}},
		RedisPorts(d, "redis", kind.Clients),
		[]kind.Port{kind.Open("stats", api.RoleWorker, d.Balancer.StatsPort, d.Balancer.StatsPort, kind.Admins).Of("the stats page")},
	)
}

// RedisPorts returns the ports at which the load balancers accept Redis clients. name is for the port of the whole cluster.
func RedisPorts(d api.Deployment, name string, from ...api.Role) (out []kind.Port) {
	if port := d.Balancer.Port; port > 0 {
		out = append(out, kind.Open(name, api.RoleWorker, port, port, from...).Of("Redis"))
	}
	if shards := d.Balancer.Shards; shards > 0 {
		members := api.AllRedisMemberPorts(shards)
		out = append(out,
			kind.Open("shards", api.RoleWorker, api.RedisPort(1), api.RedisPort(shards), from...).Of("Redis"),
			kind.Open("members", api.RoleWorker, members.First, members.Last, from...).Of("Redis"))
	}
	return out
}

// rights lets workers follow the primaries. On some clouds, they also elect the endpoint's holder.
func rights(role api.Role, _ []api.Assignment) []kind.Right {
	if role != api.RoleWorker {
		return nil
	}
	keys := []kind.Right{
		{Key: api.NodesPrefix, Prefix: true}, {Key: api.PlacementKey, Prefix: true},
		{Key: api.EndpointPrefix, Prefix: true}, {Key: api.EndpointKey, Write: true},
	}
	secrets := append([]string{api.SecretRedisCheck, api.SecretStats}, facts.EndpointTokens()...)
	return append(keys, kind.ReadSecrets(secrets...)...)
}

// unitName is the unit that makes a node a load balancer.
var unitName = haproxy.Unit("").Name

// Runs reports whether an assignment makes its node a load balancer.
func Runs(a api.Assignment) bool { return a.Unit == unitName }

// RunsOn reports whether a load balancer is active on a node.
func RunsOn(n api.NodeStatus) bool {
	return slices.ContainsFunc(n.Units, func(u api.UnitStatus) bool { return u.Name == unitName && u.Ready() })
}

// place returns the units of the load balancers.
func place(d api.Target, current []api.Assignment) []kind.Unit {
	balancers := Nodes(d, current)
	var out []kind.Unit
	for _, b := range balancers {
		unit := haproxy.Unit(d.Images.HAProxy)
		a := api.Assignment{
			Node: b.Name, Unit: unit.Name, Text: unit.Text, Service: api.ServiceBalancer,
			Files: haproxy.Files(Spec(d.Deployment, current), b), Dirs: haproxy.Dirs(), Reloads: true,
		}
		if d.Endpoint.Everywhere() {
			a.Endpoint = d.Endpoint.Address
		}
		out = append(out, kind.Unit{
			Assignment: a,
			Image:      d.Images.HAProxy,
			Essentials: []string{haproxy.InText(d.Images.HAProxy)},
			Reason:     fmt.Sprintf("one of %d load balancers", len(balancers)),
		})
	}

	if d.Endpoint.Address == "" || d.Endpoint.Everywhere() {
		return out
	}
	return append(out, movers(d, balancers)...)
}

// Nodes returns the load balancers. A drained elastic worker is about to end, so it only is one if there are too few others.
func Nodes(d api.Target, current []api.Assignment) []api.Identity {
	workers := kind.Group(d.Regular(d.Nodes), api.RoleWorker)
	if d.Workers == nil {
		return choose(d.Balancer.Instances, workers, current)
	}

	var open, drained []api.Identity
	for _, w := range workers {
		if slices.Contains(d.Drained, w.Name) {
			drained = append(drained, w)
		} else {
			open = append(open, w)
		}
	}

	chosen := choose(d.Balancer.Instances, open, current)
	chosen = append(chosen, choose(d.Balancer.Instances-len(chosen), drained, current)...)
	return slices.DeleteFunc(workers, func(w api.Identity) bool { return !slices.Contains(chosen, w) })
}

// Placement returns what the load balancers must know about other nodes. addresses are those of the nodes, by name.
func Placement(sorted []api.Assignment, addresses map[string]string) api.Placement {
	p := api.Placement{Redis: []api.RedisPlace{}, Balancers: []string{}}
	for _, a := range sorted {
		if Runs(a) {
			p.Balancers = append(p.Balancers, a.Node)
		}
		if address, err := netip.ParseAddr(addresses[a.Node]); a.Shard > 0 && err == nil {
			p.Redis = append(p.Redis, api.RedisPlace{Node: a.Node, Shard: a.Shard, Address: netip.AddrPortFrom(address, uint16(api.RedisPort(a.Shard)))})
		}
	}
	return p
}

// choose returns the workers that run HAProxy. It keeps the current ones and adds the first others until there are enough.
func choose(count int, workers []api.Identity, current []api.Assignment) []api.Identity {
	serves := map[string]bool{}
	for _, a := range current {
		if Runs(a) {
			serves[a.Node] = true
		}
	}

	missing := count
	for _, w := range workers {
		if serves[w.Name] {
			missing--
		}
	}

	var out []api.Identity
	for _, w := range workers {
		switch {
		case len(out) == count:
		case serves[w.Name]:
			out = append(out, w)
		case missing > 0:
			out = append(out, w)
			missing--
		}
	}
	return out
}

// movers returns the units that keep the endpoint's address at one of the load balancers. These are keepalived and, on
// clouds that move the address themselves, a unit that asks the cloud. On DigitalOcean that unit also chooses the node,
// because firewalls there block VRRP.
func movers(d api.Target, balancers []api.Identity) []kind.Unit {
	reason := "keeps " + d.Endpoint.ForClients() + " available"
	anyStays := slices.ContainsFunc(balancers, func(b api.Identity) bool {
		return !slices.Contains(d.Resting, b.Name) && !slices.Contains(d.Silent, b.Name)
	})

	var out []kind.Unit
	for _, b := range balancers {
		if slices.Contains(d.Resting, b.Name) && anyStays {
			continue // its peers still list it, so they need no restart
		}
		if d.Facts().MappedEndpoint {
			out = append(out, kind.Unit{Assignment: cloudMoverOn(d, b), Reason: reason})
		}
		if !facts.Of(d.Endpoint.Platform).BlocksVRRP {
			a := keepalivedOn(d, b, balancers)
			out = append(out, kind.Unit{Assignment: a, Image: d.Images.Keepalived, Reason: reason})
		}
	}
	return out
}

// cloudMoverOn returns the unit that asks the cloud to move the address to a load balancer.
func cloudMoverOn(d api.Target, self api.Identity) api.Assignment {
	unit := units.Endpoint(unitName)
	return api.Assignment{
		Node: self.Name, Unit: unit.Name, Text: unit.Text, Service: api.ServiceBalancer,
		Files: endpoint.Files(d.Endpoint, d.Balancer.StatsPort), Endpoint: d.Endpoint.Address,
	}
}

// keepalivedOn returns the keepalived of one of the load balancers.
func keepalivedOn(d api.Target, self api.Identity, balancers []api.Identity) api.Assignment {
	unit := keepalived.Unit(d.Images.Keepalived)
	peers := slices.DeleteFunc(slices.Clone(balancers), func(p api.Identity) bool { return p.Name == self.Name })
	files := keepalived.Files(d.Endpoint, d.Balancer.StatsPort, self, peers)

	a := api.Assignment{Node: self.Name, Unit: unit.Name, Text: unit.Text, Files: files, Service: api.ServiceBalancer}
	if !d.Facts().MappedEndpoint {
		a.Endpoint = d.Endpoint.ForClients()
	}
	return a
}
