package containers

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/balancer"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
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
	// unchecked is set if the container that runs now has no ready ports. It may be about to get them.
	unchecked bool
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
	p := newPlacer(d, current)
	all := p.place(current)
	own, copies := all, []instance(nil) // the servers are the last services
	if first := slices.IndexFunc(all, func(i instance) bool { return i.server != nil }); first >= 0 {
		own, copies = all[:first], all[first:]
	}
	ports := serverPorts(d, copies)
	old := leaving(d, own, current)
	reachable := slices.Concat(p.withoutHeldPorts(own, old), old)
	slices.SortStableFunc(reachable, func(a, b instance) int {
		return cmp.Or(strings.Compare(a.service.Name, b.service.Name), cmp.Compare(a.number, b.number))
	})
	watchers, watching := sentinels(d, current)
	out = append(out, watchers...)
	routes := slices.Concat(withoutSSH(d, listeners(reachable)), pages(d), toEndpoint(d, current))
	shared := hosts(reachable)
	if ports.Routes != nil { // also without Sentinels, because a new file takes a reload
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
		unit := haproxy.ServicesUnit(d.Images.HAProxy, public)
		a := api.Assignment{Node: w.Name, Unit: unit.Name, Text: unit.Text, Files: proxy[w.Role], Service: api.ServiceProxy, Reloads: true}
		out = append(out, kind.Unit{Assignment: a, Image: d.Images.HAProxy, Reason: "leads to the stack's own services"})
	}
	out = append(out, disks(d, units.ServicesProxyName)...)
	for _, i := range own {
		unit := units.Instance(i.service, i.node.Address, i.reach)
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
		if before := p.before[u.Unit]; len(before) == 1 && i.awaitsReplica(current) {
			u = kind.Unit{Assignment: before[0]}
		}
		out = append(out, u)
	}
	return append(out, p.runs(current)...)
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
			service := api.Service{Name: a.Service, Ports: lost, Certificate: certificate(a.Service, current)}
			out = append(out, instance{service: service, number: a.Instance.Number, node: d.Nodes[at], reach: *a.Instance})
		}
	}
	return out
}

// withoutHeldPorts takes a published port from a service that already runs, until the instance with a volume that had the port is
// gone. The port would otherwise lead to both. A new service keeps it, because it only starts when that instance has stopped.
func (p *placer) withoutHeldPorts(wanted, old []instance) []instance {
	holders := map[int]string{} // services by published port
	for _, i := range old {
		for _, port := range i.service.Ports {
			if len(i.reach.Volumes) > 0 {
				holders[port.Published] = i.service.Name
			}
		}
	}
	wanted = slices.Clone(wanted)
	for n, i := range wanted {
		ports := slices.Clone(i.service.Ports)
		for at, port := range ports {
			if holder := holders[port.Published]; holder != "" && holder != i.service.Name && p.last[i.name()] != "" {
				ports[at].Published = 0
			}
		}
		wanted[n].service.Ports = ports
	}
	return wanted
}

// certificate returns the one that the proxies have for a service, or "" if they have none.
func certificate(service string, current []api.Assignment) string {
	file := haproxy.CertificateFile(service)
	for _, a := range current {
		if a.Service != api.ServiceProxy {
			continue
		}
		if at := slices.IndexFunc(a.Files, func(f api.File) bool { return f.Path == file }); at >= 0 {
			return a.Files[at].Content
		}
	}
	return ""
}

// listeners returns the ports of the services, each with its instances. If a service takes over a published port, the port
// leads to the instances of both.
func listeners(all []instance) []haproxy.Listener {
	var out []haproxy.Listener
	for _, i := range all {
		for _, port := range i.service.Ports {
			reached := i.reach.Ports[port.Target]
			server := haproxy.Instance{Name: fmt.Sprintf("%s-%s-%d", i.name(), i.node.Name, reached), Addr: i.node.Address, Port: reached}
			if !i.unchecked {
				server.ReadyPort = i.reach.ReadyPorts[port.Target]
			}
			at := slices.IndexFunc(out, func(l haproxy.Listener) bool { return l.Service == i.service.Name && l.Port == port.Target })
			if at < 0 {
				at = len(out)
				out = append(out, haproxy.Listener{Service: i.service.Name, Address: i.reach.Address, Port: port.Target})
			}
			l := &out[at]
			l.HTTP, l.Certificate = l.HTTP || port.HTTP, cmp.Or(l.Certificate, i.service.Certificate)
			if !slices.Contains(l.Instances, server) {
				l.Instances = append(l.Instances, server)
			}
			switch heir := slices.IndexFunc(out, func(l haproxy.Listener) bool { return slices.Contains(l.Published, port.Published) }); {
			case port.Published == 0, heir == at:
			case heir < 0:
				l.Published = append(l.Published, port.Published)
			case !slices.Contains(out[heir].Instances, server):
				out[heir].Instances = append(out[heir].Instances, server)
				out[heir].Certificate = cmp.Or(out[heir].Certificate, i.service.Certificate)
			}
		}
	}
	return out
}

// withoutSSH takes port 22 off the addresses of services on clouds. The machine's SSH server has it on all addresses, so the proxy
// would not start. Its published ports still work.
func withoutSSH(d api.Deployment, all []haproxy.Listener) []haproxy.Listener {
	for i := range all {
		if d.Endpoint.Platform.Cloud() && all[i].Port == sshPort {
			all[i].Address = ""
		}
	}
	return slices.DeleteFunc(all, func(l haproxy.Listener) bool { return l.Address == "" && len(l.Published) == 0 })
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
		own = append(own, loopback+" "+i.name()) // Alpine only reads 512 bytes of a line
		if n == 0 || all[n-1].service.Name != i.service.Name {
			services = append(services, strings.Join(append([]string{i.reach.Address, i.service.Name}, i.service.Aliases...), " "))
		}
	}
	content := strings.Join(slices.Concat(services, []string{loopback + " localhost", "::1 localhost ip6-localhost ip6-loopback"}, slices.Compact(own)), "\n") + "\n"
	return []api.File{{Path: hostsFile, Mode: 0o444, Content: content, Live: true}}
}

const loopback = "127.0.0.1"

var hostsFile = path.Join(api.ServicesDir, units.ServicesProxyName, units.HostsFile)

// announced returns the address of each service in the hosts files of the proxies.
func announced(current []api.Assignment) map[string]string {
	out := map[string]string{}
	for _, a := range current {
		at := slices.IndexFunc(a.Files, func(f api.File) bool { return f.Path == hostsFile })
		if at < 0 {
			continue
		}
		for line := range strings.Lines(a.Files[at].Content) {
			if words := strings.Fields(line); len(words) > 1 && words[0] != loopback {
				out[words[1]] = words[0]
			}
		}
	}
	return out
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
	bus := fmt.Sprintf("%d-%d", api.RedisBusPort(1), api.RedisBusPort(api.MaxShards))
	out := []api.File{
		{Path: path.Join(api.ServicesDir, unit, units.FirewallFile), Mode: 0o400, Content: units.Firewall(i.service, unit, network(d), bus) + units.Unready(i.reach)},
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
