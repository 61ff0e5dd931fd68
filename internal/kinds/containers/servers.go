package containers

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/redis"
	"devctl/units"
)

// servers returns the services of the Redis servers on request.
func servers(d api.Deployment) []api.Service {
	var out []api.Service
	for _, s := range d.Servers {
		if !s.Deleted {
			out = append(out, redis.Server(s, d.Images.Redis))
		}
	}
	return out
}

// pages returns the listeners that lead to what the controllers serve without a login.
func pages(d api.Deployment) []haproxy.Listener {
	mains := func(port int) (out []haproxy.Instance) {
		for _, main := range kind.Group(d.Nodes, api.RoleMain) {
			out = append(out, haproxy.Instance{Name: main.Name, Addr: main.Address, Port: port})
		}
		return out
	}
	var out []haproxy.Listener
	if d.Page != nil {
		out = append(out, haproxy.Listener{Service: "page", Port: d.Page.Port, Published: []int{d.Page.Port}, HTTP: true, Instances: mains(api.PagePort)})
	}
	if d.MrRedis > 0 { // some of its clients send requests that HAProxy would not let through as HTTP
		out = append(out, haproxy.Listener{Service: "mr-redis", Port: d.MrRedis, Published: []int{d.MrRedis}, Instances: mains(api.MrRedisPort)})
	}
	return out
}

// copyOf returns the service of one copy of a Redis server, which has its own volume.
func copyOf(s api.Service, number int) api.Service {
	if api.IsRedisServer(s.Name) && number > 1 {
		s.Volumes = slices.Clone(s.Volumes)
		s.Volumes[0].Name = api.CopyVolume(s.Name, number)
	}
	return s
}

// address returns where a copy of a Redis server listens.
func (i instance) address() netip.AddrPort {
	node, _ := netip.ParseAddr(i.node.Address) // the deployment was checked
	return netip.AddrPortFrom(node, uint16(i.reach.Ports[redis.ServerPort]))
}

// copyUnit returns the unit of a copy of a Redis server.
func (i instance) copyUnit() kind.Unit {
	unit, address := redis.ServerUnit(i.service, i.number), i.address().String()
	files := []api.File{redis.At(i.service.Files[0], address)}
	files[0].Path = path.Join(api.ServicesDir, unit.Name, units.InstanceFile(0))
	files = append(files, redis.JoinFile(unit.Name, i.server.Group, address))
	return kind.Unit{Assignment: i.assignment(unit, files), Image: i.service.Image, Reason: fmt.Sprintf("copy %d of %d", i.number, i.service.Instances)}
}

// awaitsReplica reports whether this is the only assigned copy of a durable server that should have more. With its new
// settings, it would refuse writes until another node can start a copy.
func (i instance) awaitsReplica(current []api.Assignment) bool {
	return i.server.Durable && i.server.Copies() > 1 && !slices.ContainsFunc(current, func(a api.Assignment) bool {
		return a.Service == i.service.Name && a.Instance != nil && !a.Once() && a.Instance.Number != i.number
	})
}

// serverPorts returns where the ports of the Redis servers lead.
func serverPorts(d api.Deployment, copies []instance) haproxy.Servers {
	if len(copies) == 0 && d.Page == nil && d.MrRedis == 0 {
		return haproxy.Servers{}
	}
	out := haproxy.Servers{First: api.FirstServerPort, Last: api.EndOfBlock(api.FirstServerPort), TLS: cmp.Or(d.Balancer.TLS, api.TLSOptional), Routes: map[int]haproxy.Route{}}
	for _, i := range copies {
		s := i.server
		r := out.Routes[s.Port]
		at := len(r.Copies)
		if i.number == s.Primary {
			at = 0
		}
		if r.Copies = slices.Insert(r.Copies, at, i.address()); s.Copies() > 1 {
			r.Group = s.Group
		}
		out.Routes[s.Port], out.Last = r, max(out.Last, api.EndOfBlock(s.Port))
		if i.number == 1 && s.TLSWith(d.Balancer) != out.TLS {
			out.Plain = append(out.Plain, s.Port)
		}
	}
	return out
}

// reserved returns how much memory an instance may need for its data, in bytes.
func (i instance) reserved() int64 {
	if i.server != nil {
		return i.server.Memory
	}
	return i.service.Memory
}

// room returns how much of a worker's memory no instance has reserved. What is free at the moment does not count, because others may
// need it later.
func room(d api.Deployment, all []instance, worker string) int64 {
	free := d.Sizes[worker]
	for n := range all {
		if all[n].node.Name == worker {
			free -= all[n].reserved()
		}
	}
	return free
}

// Roomy reports whether even the smallest node has room for everything. This is much cheaper than NoRoom.
func Roomy(d api.Deployment) bool {
	var sum float64 // requests can have any size
	for _, s := range d.Servers {
		sum += float64(s.Memory) * float64(s.Copies())
	}
	for _, s := range d.Services {
		sum += float64(s.Memory) * float64(s.Instances)
	}
	return len(d.Sizes) > 0 && sum <= float64(slices.Min(slices.Collect(maps.Values(d.Sizes))))
}

// NoRoom returns why the nodes have too little memory for a new or changed Redis server, or "" if they have enough. As for
// Kind.Units, d.Nodes and current are sorted.
func NoRoom(d api.Deployment, current []api.Assignment, s api.RedisServer) string {
	d.Nodes = d.AllNodes() // spares start if it needs them
	d.Servers = slices.DeleteFunc(slices.Clone(d.Servers), func(o api.RedisServer) bool { return o.Name == s.Name })
	place := func() []instance {
		with := d
		with.Services = slices.Concat(d.Services, servers(d))
		return newPlacer(with, current).place(current)
	}
	without := d.Servers
	d.Servers = append(d.Servers, s)
	all := place()
	at := slices.IndexFunc(all, func(i instance) bool {
		return i.service.Name == s.Service() && d.Sizes[i.node.Name] > 0 && room(d, all, i.node.Name) < 0
	})
	if at < 0 {
		return ""
	}
	const mib = 1 << 20
	d.Servers = without
	others := place()
	if i := all[at]; d.Volumes[i.service.Volumes[0].Name] != "" {
		return fmt.Sprintf("the data of %s is on %s, which has only %d MiB for it", s.Name, i.node.Name, max(0, room(d, others, i.node.Name))/mib)
	}
	var free []string
	for _, w := range d.VolumeNodes() {
		if d.Sizes[w.Name] > 0 {
			free = append(free, fmt.Sprintf("%s has %d MiB", w.Name, max(0, room(d, others, w.Name))/mib))
		}
	}
	what := fmt.Sprintf("no %s has %d MiB free", d.VolumeHost(), s.Memory/mib)
	if s.Copies() > 1 {
		what = fmt.Sprintf("the %ss have no room for %d copies of %d MiB", d.VolumeHost(), s.Copies(), s.Memory/mib)
	}
	return what + ": " + strings.Join(free, ", ")
}

// sentinelNodes returns the nodes that run a Redis Sentinel, if a Redis server has replicas. They stay where they are.
// New ones go to other zones, and to main nodes last.
func sentinelNodes(d api.Deployment, current []api.Assignment) []api.Identity {
	if !slices.ContainsFunc(d.Servers, func(s api.RedisServer) bool { return s.Copies() > 1 && !s.Deleted }) {
		return nil
	}
	var out []api.Identity
	d.Nodes = d.Regular(d.Nodes)
	nodes := slices.Concat(kind.Group(d.Nodes, api.RoleWorker), kind.Group(d.Nodes, api.RoleData), kind.Group(d.Nodes, api.RoleMain))
	if d.Endpoint.Platform.Cloud() { // workers come and go, and the firewall only lets Sentinels run on data nodes
		nodes = d.VolumeNodes()
	}
	rank := func(n api.Identity) []int {
		runs := slices.ContainsFunc(current, func(a api.Assignment) bool { return a.Node == n.Name && a.Service == api.ServiceSentinel })
		near := slices.ContainsFunc(out, func(o api.Identity) bool { return o.Zone == n.Zone })
		return []int{bit(!runs), bit(slices.Contains(d.Silent, n.Name)), bit(near)}
	}
	for len(nodes) > 0 && len(out) < api.Sentinels {
		best := slices.MinFunc(nodes, func(a, b api.Identity) int { return slices.Compare(rank(a), rank(b)) })
		out = append(out, best)
		nodes = slices.DeleteFunc(nodes, func(n api.Identity) bool { return n.Name == best.Name })
	}
	return out
}

func bit(b bool) int {
	if b {
		return 1
	}
	return 0
}

// sentinels returns the units of the Redis Sentinels, and their addresses (host:port).
func sentinels(d api.Deployment, current []api.Assignment) (out []kind.Unit, addresses []string) {
	for _, n := range sentinelNodes(d, current) {
		unit := redis.SentinelUnit(d.Images.Redis)
		at := slices.IndexFunc(d.Servers, func(s api.RedisServer) bool { return s.Copies() > 1 })
		files, dirs := redis.SentinelFiles(d.Servers[at].Manager)
		a := api.Assignment{Node: n.Name, Unit: unit.Name, Text: unit.Text, Files: files, Dirs: dirs, Service: api.ServiceSentinel}
		out = append(out, kind.Unit{Assignment: a, Image: d.Images.Redis, Reason: "replaces failed primaries of Redis servers"})
		addresses = append(addresses, net.JoinHostPort(n.Address, strconv.Itoa(api.SentinelPort)))
	}
	return out, addresses
}

// Borrowed returns a volume of the services that has the name of one of the server's copies, or "" if there is none. It would be
// deleted with that copy.
func Borrowed(services []api.Service, server api.RedisServer) string {
	for _, s := range services {
		for _, v := range s.Volumes {
			if server.CopyOf(v.Name) > 0 {
				return v.Name
			}
		}
	}
	return ""
}

// discards returns the units that delete the data of deleted servers and copies, after their instances have ended.
func discards(d api.Deployment, current []api.Assignment) []kind.Unit {
	var out []kind.Unit
	volumes := slices.Sorted(maps.Keys(d.Volumes))
	for _, s := range d.Servers {
		first, _ := slices.BinarySearch(volumes, s.Service())
		for _, volume := range volumes[first:] {
			if !strings.HasPrefix(volume, s.Service()) {
				break
			}
			number := s.CopyOf(volume)
			runs := func(a api.Assignment) bool {
				return a.Service == s.Service() && !a.Once() && a.Instance.Number == number
			}
			if number == 0 || !s.Deleted && number <= s.Copies() || slices.ContainsFunc(current, runs) {
				continue
			}
			node, _ := api.SplitLocation(d.Volumes[volume]) // if its disk is lost, the unit finds nothing on the new one
			unit := units.Discard(volume, units.InstanceName(api.Service{Name: s.Service()}, number), d.Disks[node].ID)
			a := api.Assignment{Node: node, Unit: unit.Name, Text: unit.Text, Service: s.Service(), Instance: &api.Instance{Run: -1}}
			reason := "somebody has deleted " + s.Name
			if !s.Deleted {
				reason = s.Name + " has fewer replicas"
			}
			out = append(out, kind.Unit{Assignment: a, Reason: reason})
		}
	}
	return out
}
