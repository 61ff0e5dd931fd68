package planner

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// elasticName matches the names of elastic workers. They contain the end of the machine's ID. The number of a fixed
// worker is too short to match.
var elasticName = regexp.MustCompile(`^worker-[0-9a-f]{5,8}$`)

// IsElastic reports whether a node with this identity can be one of d's elastic workers.
func IsElastic(d api.Deployment, id api.Identity) bool {
	if d.Workers == nil || id.Role != api.RoleWorker || !elasticName.MatchString(id.Name) {
		return false
	}
	network, err := netip.ParsePrefix(d.Workers.Network)
	address, addressErr := netip.ParseAddr(id.Address)
	return err == nil && addressErr == nil && network.Contains(address)
}

// Expected adds the elastic workers that count to d's nodes. These are the live ones, and the silent ones whose load
// balancer no live worker could take over. A silent worker may return in a moment. Its load balancer therefore only
// moves if another worker can run it. Global services get one instance for each of these workers, and stopped ones get none.
func Expected(d api.Target, live, silent []api.Identity, current []api.Assignment) api.Target {
	d.Services = withScaled(d, current)
	if d.Workers == nil {
		if d.Autoscale != nil { // also on spares
			d.Services = OnEachWorker(d.Services, d.Nodes)
		}
		d.Services = withStops(d)
		return d
	}
	workers := elastic(d, live)
	lacking := max(0, d.Balancer.Instances-len(workers))
	holders := slices.DeleteFunc(elastic(d, silent), func(id api.Identity) bool {
		return lacking == 0 || !holdsBalancer(id.Name, current) ||
			kind.HasNode(workers, id.Name)
	})
	workers = slices.Concat(workers, holders[:min(lacking, len(holders))])
	d.Nodes = slices.Concat(d.Nodes, workers)
	d.Services = OnEachWorker(d.Services, d.Nodes)
	d.Services = withStops(d)
	return d
}

// ControlOf returns the stop and the restart that another version of a service keeps from the running one.
func ControlOf(s api.Service, running []api.Service) api.Control {
	at := slices.IndexFunc(running, func(old api.Service) bool { return old.Name == s.Name })
	if at < 0 || s.Trigger.Once() {
		return api.Control{}
	}
	return running[at].Control
}

// withScaled returns the services with the numbers of instances that the load or alarms need. Until the first decision, a service keeps
// those that it has.
func withScaled(d api.Target, current []api.Assignment) []api.Service {
	services := slices.Clone(d.Services)
	for i, s := range services {
		if s.Autoscale == nil {
			services[i].Instances = kinds.Grown(d, s)
			continue
		}
		count, decided := d.Scaled.Instances[s.Name]
		for n := 0; !decided && n < len(current); n++ {
			if a := &current[n]; a.Service == s.Name && a.Instance != nil {
				count = max(count, a.Instance.Number)
			}
		}
		services[i].Instances = s.Autoscale.Clamp(count)
	}
	return services
}

// withStops returns the services without instances of the stopped ones. No other service waits for these.
func withStops(d api.Target) []api.Service {
	services := slices.Clone(d.Services)
	for i, s := range d.Services {
		if !s.Control.Stopped && !d.IsClosed(api.WholeStack) && !slices.Contains(d.Paused, s.Name) {
			continue
		}
		services[i].Control.Stopped = true
		services[i].Instances = 0
		for n, other := range services {
			services[n].DependsOn = slices.DeleteFunc(slices.Clone(other.DependsOn), func(on api.Dependency) bool { return on.Service == s.Name })
		}
	}
	return services
}

// OnEachWorker returns the services with one instance of the global ones for each worker among the nodes.
func OnEachWorker(services []api.Service, nodes []api.Identity) []api.Service {
	services = slices.Clone(services)
	for i := range services {
		if services[i].Global {
			services[i].Instances = len(kind.Group(nodes, api.RoleWorker))
		}
	}
	return services
}

// Surplus returns the n machines (IDs) to remove from a group of elastic workers. It first chooses machines that have
// not joined, then drained ones, then those without a load balancer. Zones with more machines come first. live are the nodes that
// send heartbeats.
func Surplus(machines []string, live []api.NodeRecord, drained []string, current []api.Assignment, n int) []string {
	// How much a machine is in use, from least to most.
	const (
		notJoined = iota
		isDrained
		working
		balancing
	)
	type machine struct {
		id, zone string
		use      int
	}

	var all []machine
	inZone := map[string]int{}
	for _, id := range machines {
		at := slices.IndexFunc(live, func(r api.NodeRecord) bool { return r.Role == api.RoleWorker && r.ID == id })
		if at < 0 {
			all = append(all, machine{id: id, use: notJoined})
			continue
		}

		node := live[at]
		use := working
		if slices.Contains(drained, node.Name) {
			use = isDrained
		} else if holdsBalancer(node.Name, current) {
			use = balancing
		}
		all = append(all, machine{id: id, zone: node.Zone, use: use})
		inZone[node.Zone]++
	}
	var picked []string
	for range min(n, len(all)) {
		least := slices.MinFunc(all, func(a, b machine) int {
			return cmp.Or(cmp.Compare(a.use, b.use), cmp.Compare(inZone[b.zone], inZone[a.zone]), cmp.Compare(a.id, b.id))
		})
		picked = append(picked, least.id)
		inZone[least.zone]--
		all = slices.DeleteFunc(all, func(m machine) bool { return m.id == least.id })
	}
	return picked
}

// holdsBalancer reports whether a load balancer is assigned to the node.
func holdsBalancer(node string, current []api.Assignment) bool {
	return slices.ContainsFunc(current, func(a api.Assignment) bool { return a.Node == node && kinds.Balances(a) })
}

// elastic returns d's elastic workers, sorted by name.
func elastic(d api.Target, ids []api.Identity) []api.Identity {
	out := slices.DeleteFunc(slices.Clone(ids), func(id api.Identity) bool { return !IsElastic(d.Deployment, id) })
	slices.SortFunc(out, func(a, b api.Identity) int { return CompareNames(a.Name, b.Name) })
	return out
}
