package containers

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"

	"devctl/internal/api"
	"devctl/internal/haproxy"
	"devctl/internal/kinds/balancer"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/units"
)

// instance is one container of a service from a Compose file.
type instance struct {
	service api.Service
	number  int // from 1
	node    api.Identity
	reach   api.Instance
	server  *api.RedisServer // set if it is a copy of one
}

func (i instance) name() string { return fmt.Sprintf("%s-%d", i.service.Name, i.number) }
func (i instance) unit() string { return units.InstanceName(i.service, i.number) }

// place returns the instances of all services, behind the proxies that lead to them.
func place(d api.Deployment, current []api.Assignment) []kind.Unit {
	d.Services = slices.Concat(d.Services, servers(d))
	out := discards(d, current)
	if len(d.Services) == 0 && d.Page == nil && d.MrRedis == 0 {
		return append(out, disks(d, "")...)
	}
	all := placeInstances(d, current)
	own, copies := all, []instance(nil) // the servers are the last services
	if first := slices.IndexFunc(all, func(i instance) bool { return i.server != nil }); first >= 0 {
		own, copies = all[:first], all[first:]
	}
	ports := serverPorts(d, copies)
	reachable := slices.Concat(own, leaving(d, own, current))
	slices.SortStableFunc(reachable, func(a, b instance) int {
		return cmp.Or(strings.Compare(a.service.Name, b.service.Name), cmp.Compare(a.number, b.number))
	})
	watchers, watching := sentinels(d, current)
	out = append(out, watchers...)
	routes := slices.Concat(listeners(reachable), pages(d), toEndpoint(d, current))
	shared := hosts(reachable)
	if len(watching) > 0 {
		shared = append(shared, redis.SentinelsFile(watching))
	}
	proxy := map[api.Role][]api.File{api.RoleWorker: slices.Concat(haproxy.ServicesFiles(routes, ports), shared)}
	if len(d.Disks) > 0 {
		proxy[api.RoleData] = slices.Concat(haproxy.ServicesFiles(append(unpublished(routes), toServers(d, current, ports)...), haproxy.Servers{}), shared)
	}
	public := ""
	if d.Endpoint.Platform.Cloud() {
		public = d.Endpoint.Address
	}
	for _, w := range slices.Concat(kind.Group(d.Nodes, api.RoleWorker), kind.Group(d.VolumeNodes(), api.RoleData)) {
		unit := units.ServicesProxy(d.Images.HAProxy, public)
		a := api.Assignment{Node: w.Name, Unit: unit.Name, Text: unit.Text, Files: proxy[w.Role], Service: api.ServiceProxy, Reloads: true}
		out = append(out, kind.Unit{Assignment: a, Image: d.Images.HAProxy, Reason: "leads to the stack's own services"})
	}
	out = append(out, disks(d, units.ServicesProxyName)...)
	for _, i := range own {
		unit := units.Instance(i.service, i.number, i.node.Address, i.reach.Ports)
		reason := fmt.Sprintf("instance %d of %d", i.number, i.service.Instances)
		out = append(out, kind.Unit{Assignment: i.assignment(unit, files(d, i, unit.Name)), Image: i.service.Image, Reason: reason})
	}
	for _, i := range copies {
		u := i.copyUnit()
		if d.Images.Source != "" {
			image := serverImage(d, u.Node)
			if !slices.ContainsFunc(out, func(o kind.Unit) bool { return o.Node == u.Node && o.Unit == image.Unit }) {
				out = append(out, image)
			}
			u.Image, u.Needs = "", image.Unit
		}
		out = append(out, u)
	}
	return append(out, runs(d, all, current)...)
}

// assignment returns what the instance's node runs.
func (i instance) assignment(unit units.Unit, files []api.File) api.Assignment {
	check := i.service.Check
	if check != nil {
		onNode := *check
		onNode.Port = i.reach.Ports[check.Port]
		check = &onNode
	}
	needs := units.ServicesProxyName
	if i.service.Disk != "" {
		needs = units.DiskName(i.service.Disk)
	}
	return api.Assignment{
		Node: i.node.Name, Unit: unit.Name, Text: unit.Text, Files: files, Dirs: folder(unit.Name),
		Needs: needs, After: i.service.DependsOn, Service: i.service.Name, Instance: &i.reach, Check: check,
	}
}

// leaving returns the instances that are no longer wanted, or that still have ports that are not. They serve until they end. A copy
// of a Redis server does not: it is a replica, or the whole server is deleted.
func leaving(d api.Deployment, wanted []instance, current []api.Assignment) []instance {
	stays := map[[2]string]map[int]int{} // ports by node and unit
	for _, i := range wanted {
		stays[[2]string{i.node.Name, i.unit()}] = i.reach.Ports
	}
	var out []instance
	for _, a := range current {
		at := slices.IndexFunc(d.Nodes, func(n api.Identity) bool { return n.Name == a.Node })
		if a.Instance == nil || a.Once() || at < 0 || api.IsRedisServer(a.Service) {
			continue
		}
		ports, found := stays[[2]string{a.Node, a.Unit}]
		lost := slices.DeleteFunc(slices.Clone(a.Instance.Listens), func(p api.ServicePort) bool { return ports[p.Target] > 0 })
		if !found || len(lost) > 0 {
			out = append(out, instance{service: api.Service{Name: a.Service, Ports: lost}, number: a.Instance.Number, node: d.Nodes[at], reach: *a.Instance})
		}
	}
	return out
}

// listeners returns the ports of the services, each with its instances. If a service takes over a published port, the port
// leads to the instances of both.
func listeners(all []instance) []haproxy.Listener {
	var out []haproxy.Listener
	for _, i := range all {
		for _, port := range i.service.Ports {
			reached := i.reach.Ports[port.Target]
			server := haproxy.Instance{Name: fmt.Sprintf("%s-%s-%d", i.name(), i.node.Name, reached), Addr: i.node.Address, Port: reached}
			at := slices.IndexFunc(out, func(l haproxy.Listener) bool { return l.Service == i.service.Name && l.Port == port.Target })
			if at < 0 {
				at = len(out)
				out = append(out, haproxy.Listener{Service: i.service.Name, Address: i.reach.Address, Port: port.Target, Certificate: i.service.Certificate})
			}
			l := &out[at]
			l.HTTP = l.HTTP || port.HTTP
			if !slices.Contains(l.Instances, server) {
				l.Instances = append(l.Instances, server)
			}
			switch heir := slices.IndexFunc(out, func(l haproxy.Listener) bool { return slices.Contains(l.Published, port.Published) }); {
			case port.Published == 0, heir == at:
			case heir < 0:
				l.Published = append(l.Published, port.Published)
			default:
				out[heir].Instances = append(out[heir].Instances, server)
			}
		}
	}
	return out
}

// toEndpoint returns the ports of the Redis Cluster for services on clouds. From there, the endpoint's public address leads nowhere,
// so each worker has it too, and sends connections to the load balancers.
func toEndpoint(d api.Deployment, current []api.Assignment) []haproxy.Listener {
	if !d.Endpoint.Platform.Cloud() || d.Balancer.Port == 0 {
		return nil
	}
	ports := []int{d.Balancer.Port}
	for shard := range d.Balancer.Shards {
		ports = append(ports, api.RedisPort(shard+1))
	}
	return toBalancers(d, current, ports)
}

// toBalancers returns listeners that lead these ports of the endpoint's address to the load balancers.
func toBalancers(d api.Deployment, current []api.Assignment, ports []int) []haproxy.Listener {
	var out []haproxy.Listener
	balancers := balancer.Nodes(d, current)
	for _, port := range ports {
		l := haproxy.Listener{Service: "_endpoint", Address: d.Endpoint.Address, Port: port}
		for _, b := range balancers {
			l.Instances = append(l.Instances, haproxy.Instance{Name: b.Name, Addr: b.Address, Port: port})
		}
		out = append(out, l)
	}
	return out
}

// hosts returns the /etc/hosts of all instances, which are sorted by service. There, each service has its names and its
// address. An instance finds itself under its own host name.
func hosts(all []instance) []api.File {
	var own []string
	var services []string
	for n, i := range all {
		own = append(own, i.name())
		if n == 0 || all[n-1].service.Name != i.service.Name {
			services = append(services, strings.Join(append([]string{i.reach.Address, i.service.Name}, i.service.Aliases...), " "))
		}
	}
	content := strings.Join(services, "\n") + "\n127.0.0.1 localhost " + strings.Join(slices.Compact(own), " ") + "\n::1 localhost ip6-localhost ip6-loopback\n"
	return []api.File{{Path: path.Join(api.ServicesDir, units.ServicesProxyName, units.HostsFile), Mode: 0o444, Content: content, Live: true}}
}

// folder returns the folder with the files of an instance's unit. Only root can open it, because containers may need files that
// everybody can read.
func folder(unit string) []api.File {
	return []api.File{{Path: path.Join(api.ServicesDir, unit), Mode: 0o700}}
}

// files returns the firewall, the environment and the files of an instance.
func files(d api.Deployment, i instance, unit string) []api.File {
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(i.service.Environment)) {
		fmt.Fprintf(&b, "%s=%s\n", key, i.service.Environment[key])
	}
	out := []api.File{
		{Path: path.Join(api.ServicesDir, unit, units.FirewallFile), Mode: 0o400, Content: units.Firewall(i.service, unit, network(d))},
		{Path: path.Join(api.ServicesDir, unit, units.EnvironmentFile), Mode: 0o400, Content: b.String()},
	}
	for n, f := range i.service.Files {
		f.Path = path.Join(api.ServicesDir, unit, units.InstanceFile(n))
		out = append(out, f)
	}
	return out
}

// network returns the range with the addresses of all nodes.
func network(d api.Deployment) string {
	if d.Workers != nil { // on a cloud, the endpoint is outside
		return d.Workers.Network
	}
	address, _ := netip.ParseAddr(d.Endpoint.Address)
	prefix, _ := address.Prefix(d.Endpoint.Prefix)
	return prefix.String()
}

// placeInstances chooses a worker, an address and ports for every instance. What an instance has stays while its worker
// is part of the stack, and while a singleton's worker responds. A new one goes to the worker that has its volumes, or else to the zone, and then to the worker,
// with the fewest instances of its service. For services with volumes on clouds, data nodes take the place of the workers.
func placeInstances(d api.Deployment, current []api.Assignment) []instance {
	addresses := map[string]string{}        // by service
	taken := map[any]bool{}                 // addresses and ports
	placed := map[string][]api.Assignment{} // by unit
	for _, a := range current {
		if a.Instance == nil || a.Once() {
			continue
		}
		addresses[a.Service], placed[a.Unit] = a.Instance.Address, append(placed[a.Unit], a)
		taken[a.Instance.Address] = true
		for _, port := range a.Instance.Ports {
			taken[port] = true
		}
	}
	volumes := map[string]string{} // the nodes that have them
	for name, location := range d.Volumes {
		volumes[name], _ = api.SplitLocation(location)
	}
	// silent reports whether a node does not respond, while another one for this service does.
	silent := func(s api.Service, w api.Identity) bool {
		return slices.Contains(d.Silent, w.Name) && slices.ContainsFunc(nodesFor(d, s), func(n api.Identity) bool { return !slices.Contains(d.Silent, n.Name) })
	}
	// Only a singleton leaves a worker that does not respond: its node ends it before it can start elsewhere.
	flees := func(s api.Service, w api.Identity) bool {
		return s.Singleton && len(s.Volumes) == 0 && silent(s, w)
	}
	// Nobody waits for a worker to get a new server.
	avoids := func(s api.Service, w api.Identity) bool {
		return flees(s, w) || api.IsRedisServer(s.Name) && silent(s, w)
	}
	requested := map[string]*api.RedisServer{} // by service
	for n, s := range d.Servers {
		requested[s.Service()] = &d.Servers[n]
	}
	var all []instance
	address, port := netip.MustParsePrefix(units.ServiceNetwork).Addr().Next(), api.FirstInstancePort
	for _, service := range d.Services {
		nodes := nodesFor(d, service)
		if len(nodes) == 0 {
			continue
		}
		if service.Trigger == nil && requested[service.Name] == nil && addresses[service.Name] == "" {
			for taken[address.String()] {
				address = address.Next()
			}
			addresses[service.Name], taken[address.String()] = address.String(), true
		}
		for _, number := range numbers(service, nodes, current) {
			i := instance{service: copyOf(service, number), number: number, server: requested[service.Name]}
			for _, a := range placed[i.unit()] {
				at := slices.IndexFunc(nodes, func(w api.Identity) bool { return w.Name == a.Node })
				if at >= 0 && i.node.Name == "" && !flees(service, nodes[at]) {
					i.node, i.reach = nodes[at], *a.Instance
				}
			}
			all = append(all, i)
		}
	}
	for n := range all {
		i := &all[n]
		i.reach.Volumes = nil
		nodes, at := nodesFor(d, i.service), -1
		for _, v := range i.service.Volumes {
			i.reach.Volumes = append(i.reach.Volumes, v.Name)
			at = max(at, slices.IndexFunc(nodes, func(w api.Identity) bool { return w.Name == volumes[v.Name] }))
		}
		switch {
		case at >= 0:
			i.node = nodes[at]
		case i.node.Name == "":
			free := slices.DeleteFunc(slices.Clone(nodes), func(w api.Identity) bool { return avoids(i.service, w) })
			i.node = slices.MinFunc(free, func(a, b api.Identity) int {
				if i.server != nil {
					return compareRoom(d, all, i, a, b)
				}
				one, other := crowd(all, i.service.Name, a), crowd(all, i.service.Name, b)
				if i.service.Global { // one on each worker, whatever its zone
					one, other = one[1:], other[1:]
				}
				return slices.Compare(one, other)
			})
		}
		for _, name := range i.reach.Volumes {
			volumes[name] = i.node.Name
		}
		i.setDisk(d)
		i.reach.Address = addresses[i.service.Name]
		ports := map[int]int{}
		for _, p := range i.service.Ports {
			if ports[p.Target] = i.reach.Ports[p.Target]; ports[p.Target] > 0 {
				continue
			}
			if i.server != nil {
				ports[p.Target] = takePort(taken, scattered(*i.server, i.number))
				continue
			}
			port = takePort(taken, port)
			ports[p.Target] = port
		}
		i.reach.Number, i.reach.Ports, i.reach.Listens, i.reach.Singleton = i.number, ports, i.service.Ports, i.service.Singleton
	}
	return all
}

// takePort takes the next free port for an instance, beginning with the given one.
func takePort(taken map[any]bool, port int) int {
	for taken[port] || port == api.SentinelPort {
		port++
	}
	taken[port] = true
	return port
}

// scattered returns a port for a copy of a Redis server that no other copy is likely to have had. A Sentinel may still know a deleted
// copy, and would make the next Redis at its address a replica of the wrong server.
func scattered(s api.RedisServer, number int) int {
	const half = (api.LastInstancePort - api.FirstInstancePort) / 2 // the middle one, which leaves room on both sides
	return api.FirstInstancePort + half/2 + int(crc32.ChecksumIEEE(fmt.Append(nil, s.Hash, s.Group, number))%half)
}

// numbers returns the numbers of a service's instances. A global service keeps those on the workers that stay, so that nothing
// moves when another worker goes.
func numbers(s api.Service, workers []api.Identity, current []api.Assignment) []int {
	var out []int
	for _, a := range current {
		if !s.Global {
			break
		}
		stays := slices.ContainsFunc(workers, func(w api.Identity) bool { return w.Name == a.Node })
		if a.Service == s.Name && a.Instance != nil && !a.Once() && stays && !slices.Contains(out, a.Instance.Number) {
			out = append(out, a.Instance.Number)
		}
	}
	for number := 1; len(out) < s.Instances; number++ {
		if !slices.Contains(out, number) {
			out = append(out, number)
		}
	}
	slices.Sort(out)
	return out[:s.Instances]
}

// crowd counts the instances near a worker: of the service in its zone, of the service on it, and of all on it.
func crowd(all []instance, service string, worker api.Identity) []int {
	counts := make([]int, 3)
	for _, i := range all {
		for n, near := range []bool{
			i.service.Name == service && i.node.Name != "" && i.node.Zone == worker.Zone,
			i.service.Name == service && i.node.Name == worker.Name,
			i.node.Name == worker.Name,
		} {
			if near {
				counts[n]++
			}
		}
	}
	return counts
}
