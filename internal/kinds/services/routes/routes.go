// Package routes configures the proxy that leads to the stack's services and Redis servers, and keeps its routes up to date on the nodes.
package routes

import (
	"cmp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/capacity"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/kinds/web/balancer"
	"devctl/internal/kinds/web/externalbalancer"
	"devctl/internal/kinds/web/login"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/redis/sentinel"
	"devctl/units"
)

// SSHPort belongs to the machines of clouds, on all of their addresses.
const SSHPort = 22

// Units returns the proxies. They lead to the instances of the stack's own services, and to those copies of Redis servers that the
// sentinels (host:port) name. wanted are the units of the own instances.
func Units(d api.Target, current []api.Assignment, own, copies []scheduler.Instance, wanted []kind.Unit, sentinels []string) []kind.Unit {
	old := leaving(d, own, current)
	reachable := slices.Concat(withoutHeldPorts(own, old), old)
	slices.SortStableFunc(reachable, func(a, b scheduler.Instance) int {
		return cmp.Or(strings.Compare(a.Service.Name, b.Service.Name), cmp.Compare(a.Number, b.Number))
	})

	services := listeners(reachable, d.Endpoint.TrustedProxies)
	services = withoutFrontPorts(d, withoutNodePorts(services, current))
	services = withDatabases(d, services)

	worker := setup{front: frontOf(d, services, outdatedServers(d, current, wanted))}
	worker.services = slices.Concat(withoutMachinePorts(d, services), ofKinds(d))
	worker.databases = slices.Concat(toEndpoint(d, current), toPrimaries(d))
	worker.servers = serverPorts(d, copies)
	for _, l := range worker.services {
		worker.servers.Published = append(worker.servers.Published, l.Published...)
	}

	network := networkMap(d, current, own, worker.services)
	worker.shared = slices.Concat(hosts(reachable), network, drainFiles(d, current), externalbalancer.Files(d.Deployment))
	if worker.servers.Routes != nil { // also without Sentinels, because a new file takes a reload
		worker.shared = append(worker.shared, sentinel.SentinelsFile(sentinels))
	}

	out := slices.Concat(relays(d, reachable), worker.units(d, kind.Group(d.Nodes, api.RoleWorker)))
	if d.HasDataDisks() {
		out = append(out, worker.forDataNodes(d, current).units(d, kind.Group(d.VolumeNodes(), api.RoleData))...)
	}
	return out
}

// hostRole returns the role whose routes a node gets.
func hostRole(n api.Identity) api.Role {
	if n.Has(api.RoleWorker) {
		return api.RoleWorker
	}
	return n.Role
}

// leaving returns the instances that are no longer wanted, or that still have ports that are not. They serve until they end. A copy
// of a Redis server does not: it is a replica, or the whole server is deleted.
func leaving(d api.Target, wanted []scheduler.Instance, current []api.Assignment) []scheduler.Instance {
	stays := map[[2]string]map[int]int{} // ports by node and unit
	for _, i := range wanted {
		stays[[2]string{i.Node.Name, i.Unit()}] = i.Reach.Ports
	}
	nodes := map[string]api.Identity{}
	for _, n := range d.Nodes {
		nodes[n.Name] = n
	}

	files := proxyFiles(current)
	var out []scheduler.Instance
	for _, a := range current {
		node, expected := nodes[a.Node]
		if a.Instance == nil || a.Once() || !expected || capacity.IsServer(a.Service) {
			continue
		}

		ports, found := stays[[2]string{a.Node, a.Unit}]
		lost := slices.DeleteFunc(slices.Clone(a.Instance.Listens), func(p api.ServicePort) bool { return ports[p.Target] > 0 })
		if s := d.Service(a.Service); s != nil && s.Auth != nil { // such a port would also lead to its new instances
			lost = login.Unpublish(*s, lost)
		}
		if a.Retires() {
			lost = keptPorts(d.Service(a.Service), lost)
		}
		if !found || len(lost) > 0 {
			service := api.Service{Name: a.Service, Ports: lost, Certificate: files[haproxy.CertificateFile(a.Service)]}
			out = append(out, scheduler.Instance{Service: service, Number: a.Instance.Number, Node: node, Reach: *a.Instance})
		}
	}
	return out
}

// keptPorts returns the ports of a retiring instance that its service still has, without publishing them. Its deployment
// is complete, so what that has removed must be closed, also for other services. s is nil if the service is gone.
func keptPorts(s *api.Service, old []api.ServicePort) (kept []api.ServicePort) {
	for _, port := range old {
		if s != nil && slices.ContainsFunc(s.Ports, func(p api.ServicePort) bool { return p.Target == port.Target }) {
			port.Published = 0
			kept = append(kept, port)
		}
	}
	return kept
}

// withoutHeldPorts takes a published port from a service that already runs, until the instance with a volume that had the port is
// gone. The port would otherwise lead to both. A new service keeps it, because it only starts when that instance has stopped.
func withoutHeldPorts(wanted, old []scheduler.Instance) []scheduler.Instance {
	holders := map[int]string{} // services by published port
	for _, i := range old {
		for _, port := range i.Service.Ports {
			if len(i.Reach.Volumes) > 0 {
				holders[port.Published] = i.Service.Name
			}
		}
	}

	wanted = slices.Clone(wanted)
	for n, i := range wanted {
		ports := slices.Clone(i.Service.Ports)
		for at, port := range ports {
			if holder := holders[port.Published]; holder != "" && holder != i.Service.Name && i.Assigned {
				ports[at].Published = 0
			}
		}
		wanted[n].Service.Ports = ports
	}
	return wanted
}

// proxyFiles returns the contents of the proxies' files by path, each from the first proxy that has it.
func proxyFiles(current []api.Assignment) map[string]string {
	out := map[string]string{}
	for _, a := range current {
		if a.Service != api.ServiceProxy {
			continue
		}
		for _, f := range a.Files {
			out[f.Path] = cmp.Or(out[f.Path], f.Content)
		}
	}
	return out
}

// withoutNodePorts publishes no port that still leads to an instance. The proxy could not open it, and the instance only gets another
// one after the proxy has reloaded.
func withoutNodePorts(all []haproxy.Listener, current []api.Assignment) []haproxy.Listener {
	held := map[int]bool{}
	for _, a := range current {
		for _, port := range scheduler.NodePorts(a) {
			held[port] = true
		}
	}
	for i := range all {
		all[i].Published = slices.DeleteFunc(all[i].Published, func(port int) bool { return held[port] })
	}
	return all
}

// withoutMachinePorts takes the ports of a node's SSH server and controller off the addresses of services. These
// programs listen on all addresses, so the proxy would not start. The services' published ports still work.
func withoutMachinePorts(d api.Target, all []haproxy.Listener) []haproxy.Listener {
	for i := range all {
		ofSSH := all[i].Port == SSHPort && d.Facts().WholeMachines
		ofController := all[i].Port == api.ControllerPort && d.MainsWork()
		if ofSSH || ofController {
			all[i].Address = ""
		}
	}
	return slices.DeleteFunc(all, func(l haproxy.Listener) bool { return l.Address == "" && len(l.Published) == 0 })
}

// toEndpoint returns the ports of the Redis Cluster for services on clouds. From there, the endpoint's public address leads nowhere,
// so each worker has it too, and sends connections to the load balancers.
func toEndpoint(d api.Target, current []api.Assignment) []haproxy.Listener {
	if !d.Facts().MappedEndpoint || d.Balancer.Port == 0 {
		return nil
	}
	ports := []int{d.Balancer.Port}
	for shard := range balancer.Spec(d.Deployment, current).Shards {
		ports = append(ports, api.RedisShardPorts(shard+1)...)
	}
	return toBalancers(d, current, ports)
}

// toBalancers returns listeners that lead these ports of the endpoint's address to the load balancers.
func toBalancers(d api.Target, current []api.Assignment, ports []int) []haproxy.Listener {
	var out []haproxy.Listener
	balancers := balancer.Nodes(d, current)
	for _, n := range d.Nodes { // that of a drained worker serves until its successor works
		if slices.Contains(d.Drained, n.Name) && !slices.Contains(balancers, n) &&
			slices.ContainsFunc(current, func(a api.Assignment) bool { return a.Node == n.Name && balancer.Runs(a) }) {
			balancers = append(balancers, n)
		}
	}

	for _, port := range ports {
		l := haproxy.Listener{Service: "_endpoint", Address: d.Endpoint.Address, Port: port}
		for _, b := range balancers {
			l.Instances = append(l.Instances, haproxy.Instance{Name: b.Name, Addr: b.Address, Port: port})
		}
		out = append(out, l)
	}
	return out
}

// unpublished returns the listeners of a data node. It has no clients, so it gets no certificates and no pages.
func unpublished(all []haproxy.Listener) []haproxy.Listener {
	all = slices.DeleteFunc(slices.Clone(all), func(l haproxy.Listener) bool { return l.Address == "" && len(l.Published) > 0 })
	for i := range all {
		all[i].Published = nil
		all[i].Certificate = ""
	}
	return all
}

// toServers returns the listener with which the URLs of Redis servers work on a data node. The load balancers have the certificate.
func toServers(d api.Target, current []api.Assignment, ports haproxy.Servers) []haproxy.Listener {
	if ports.First == 0 {
		return nil
	}
	out := toBalancers(d, current, []int{ports.First})
	out[0].Last = ports.Last
	return out
}

// ofKinds returns the listeners that the kinds of services declare.
func ofKinds(d api.Target) (out []haproxy.Listener) {
	for _, wanted := range d.Listeners {
		l := haproxy.Listener{Service: wanted.Name, Port: wanted.Port, Published: []int{wanted.Port}, HTTP: wanted.HTTP}
		for _, n := range kind.Group(d.Nodes, wanted.Role) {
			l.Instances = append(l.Instances, haproxy.Instance{Name: n.Name, Addr: n.Address, Port: wanted.Target})
		}
		out = append(out, l)
	}
	return out
}

// serverPorts returns where the ports of the Redis servers lead.
func serverPorts(d api.Target, copies []scheduler.Instance) haproxy.Servers {
	if len(copies) == 0 && d.Page == nil && d.MrRedis == 0 {
		return haproxy.Servers{}
	}

	out := haproxy.Servers{
		First:  api.FirstServerPort,
		Last:   api.EndOfBlock(api.FirstServerPort),
		TLS:    cmp.Or(d.Balancer.TLS, api.TLSOptional),
		Routes: map[int]haproxy.Route{},
	}
	for _, i := range copies {
		s := &d.Servers[i.Server.Index]
		r := out.Routes[s.Port]
		at := len(r.Copies)
		if i.Number == s.Primary {
			at = 0
		}
		r.Copies = slices.Insert(r.Copies, at, i.Address())
		if s.Copies() > 1 {
			r.Group = s.Group
		}
		if !d.IsClosed(api.DropRedis.Named(s.Name)) {
			out.Routes[s.Port] = r
		}
		out.Last = max(out.Last, api.EndOfBlock(s.Port))

		if i.Number == 1 && s.TLSWith(d.Balancer) != out.TLS {
			out.Plain = append(out.Plain, s.Port)
		}
		usesServer := func(service api.Service) bool { return service.Server == s.Name }
		if i.Number == 1 && (s.Linked || slices.ContainsFunc(d.Services, usesServer)) {
			out.Internal = append(out.Internal, s.Port)
		}
	}

	out.Insiders = serviceSources(d)
	return out
}

// serviceSources returns from where the stack's services reach the endpoint: directly, or through another node. The
// workers of a cloud all have the endpoint's address.
func serviceSources(d api.Target) []string {
	out := []string{units.ContainerNetwork}
	for _, n := range d.VolumeNodes() {
		if address(n.Address).IsValid() {
			out = append(out, n.Address)
		}
	}
	return out
}
