package routes

import (
	"maps"
	"net/netip"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/capacity"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/network/mesh"
	"devctl/internal/proxy/haproxy"
)

// StackNetwork returns the range with the addresses of all nodes.
func StackNetwork(d api.Deployment) netip.Prefix {
	if d.Workers != nil { // on a cloud, the endpoint is outside
		prefix, _ := netip.ParsePrefix(d.Workers.Network)
		return prefix
	}
	prefix, _ := address(d.Endpoint.Address).Prefix(d.Endpoint.Prefix)
	return prefix
}

func address(text string) netip.Addr {
	out, _ := netip.ParseAddr(text) // the deployment was checked
	return out
}

// networkMap returns the file with the map of the wanted instances, and of those that still run. Without services, there is none.
func networkMap(d api.Target, current []api.Assignment, wanted []scheduler.Instance, proxied []haproxy.Listener) []api.File {
	older := currentMaps(current)
	nodes := map[string]netip.Addr{}
	for _, n := range slices.Concat(d.ServiceWorkers(), kind.Group(d.Regular(d.VolumeNodes()), api.RoleData)) {
		nodes[n.Name] = address(n.Address)
	}

	services := map[string]*mesh.Service{}
	for _, s := range d.Services {
		services[s.Name] = &mesh.Service{Name: s.Name, Aliases: s.Aliases, Network: s.Network}
	}
	for _, i := range wanted {
		addInstance(services[i.Service.Name], i.Unit(), address(i.Node.Address), i.Reach)
	}

	for _, a := range current {
		if a.Instance == nil || a.Once() || capacity.IsServer(a.Service) || !nodes[a.Node].IsValid() {
			continue
		}
		if services[a.Service] == nil {
			services[a.Service] = removedService(a.Service, older)
		}
		addInstance(services[a.Service], a.Unit, nodes[a.Node], *a.Instance)
	}

	for _, l := range proxied {
		if s := services[l.Service]; s != nil && l.Address != "" {
			s.TCP = append(s.TCP, l.Port)
		}
	}
	if len(services) == 0 {
		return nil
	}

	m := mesh.Map{Stack: StackNetwork(d.Deployment), Egress: d.Egress}
	m.Local = localDatabases(d)
	for _, name := range slices.Sorted(maps.Keys(services)) {
		m.Services = append(m.Services, *services[name])
	}
	m.Allocate(slices.SortedFunc(maps.Values(nodes), netip.Addr.Compare), older...)
	return []api.File{m.File()}
}

// removedService returns a service that has left the deployment. It keeps its networks until it ends.
func removedService(name string, older []mesh.Map) *mesh.Service {
	for _, m := range older {
		if known := m.Service(name); known != nil {
			return &mesh.Service{Name: name, Network: known.Network}
		}
	}
	return &mesh.Service{Name: name}
}

// addInstance adds an instance to a service, or only its ports if the service has it already.
func addInstance(s *mesh.Service, unit string, node netip.Addr, reach api.Instance) {
	at := slices.IndexFunc(s.Instances, func(i mesh.Instance) bool { return i.Unit == unit && i.Node == node })
	if at < 0 {
		at = len(s.Instances)
		s.Instances = append(s.Instances, mesh.Instance{Number: reach.Number, Unit: unit, Node: node})
	}

	ports := s.Instances[at].Ports
	for _, more := range []map[int]int{reach.Ports, reach.ReadyPorts, reach.UDP} {
		ports = slices.AppendSeq(ports, maps.Values(more))
	}

	s.Address = address(reach.Address)
	s.UDP = lists.Union(s.UDP, slices.Collect(maps.Keys(reach.UDP)))
	s.Instances[at].Ports = lists.Union(ports)
	s.Instances[at].Retiring = reach.Retiring
}

// currentMaps returns the different maps that nodes have.
func currentMaps(current []api.Assignment) (out []mesh.Map) {
	for _, text := range scheduler.Versions(current, mesh.MapFile) {
		if m, err := mesh.Parse(text); err == nil {
			out = append(out, m)
		}
	}
	return out
}
