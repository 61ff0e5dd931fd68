package redishost

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/valkey"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/redis/sentinel"
	"devctl/units"
)

// Copies returns the units of the copies of Redis servers.
func Copies(d api.Target, current []api.Assignment, copies []scheduler.Instance) (out []kind.Unit) {
	for _, i := range copies {
		server := d.Servers[i.Server.Index]
		u := copyUnit(server, i)
		if d.Images.Source != "" && u.Image != "" {
			image := serverImage(d, u.Node, server.Engine)
			if !slices.ContainsFunc(out, func(o kind.Unit) bool { return o.Node == u.Node && o.Unit == image.Unit }) {
				out = append(out, image)
			}
			u.Image = ""
			u.Needs = image.Unit
		}
		if awaitsReplica(server, i, current) || awaitsValkey(server, i, current) {
			if before := slices.DeleteFunc(slices.Clone(current), func(a api.Assignment) bool { return a.Unit != u.Unit }); len(before) == 1 {
				u = kind.Unit{Assignment: before[0]}
			}
		}
		u = Gate(d.StackFacts, server).Apply(u, current)
		if d.ClosesVolume(i.Reach.Volumes...) && !units.IsHalted(u.Text) { // its volume moves
			u.Text = units.Halt(u.Text)
		}
		out = append(out, u)
	}
	return out
}

// Gate shuts the clients of a closed server out, because `redis connect` bypasses the proxies.
func Gate(f api.StackFacts, server api.RedisServer) kind.Gate {
	if server.IsSaved() && f.IsClosed(api.DropRedis.Named(server.Name)) {
		return sentinel.Closed
	}
	return sentinel.Open
}

// copyUnit returns the unit of a copy of a Redis server.
func copyUnit(server api.RedisServer, i scheduler.Instance) kind.Unit {
	address := i.Address().String()
	unit := sentinel.ServerUnit(i.Service, i.Number)
	files := []api.File{sentinel.MemberConfig(server, address)}
	files[0].Path = path.Join(api.ServicesDir, unit.Name, units.InstanceFile(0))
	files = append(files, sentinel.JoinFile(unit.Name, server.Group, address))
	return kind.Unit{Assignment: i.Assignment(unit, files), Image: i.Service.Image, Reason: fmt.Sprintf("member %d of %d", i.Number, i.Service.Instances)}
}

// awaitsReplica reports whether this is the only assigned copy of a durable server that should have more. With its new
// settings, it would refuse writes until another node can start a copy.
func awaitsReplica(server api.RedisServer, i scheduler.Instance, current []api.Assignment) bool {
	return server.Durable && server.Copies() > 1 && !slices.ContainsFunc(current, func(a api.Assignment) bool {
		return a.Service == i.Service.Name && a.Instance != nil && !a.Once() && a.Instance.Number != i.Number
	})
}

// awaitsValkey reports whether a copy cannot change to Valkey yet. The primary is the last, because a replica with Redis
// would delete its data, and then fail to read the new copy. The image can be missing after a restore of etcd.
func awaitsValkey(server api.RedisServer, i scheduler.Instance, current []api.Assignment) bool {
	if server.Engine != api.EngineValkey {
		return false
	}
	older := func(a api.Assignment) bool {
		return a.Service == i.Service.Name && !a.Once() && a.Instance.Number != i.Number &&
			a.Instance.Number <= server.Copies() && !valkey.Runs(a)
	}
	return i.Service.Image == "" || i.Number == max(1, server.Primary) && slices.ContainsFunc(current, older)
}

// sentinelNodes returns the nodes that run a Redis Sentinel, if a Redis server has replicas. They stay where they are.
// New ones go to other zones, and to main nodes last.
func sentinelNodes(d api.Target, current []api.Assignment) []api.Identity {
	if !slices.ContainsFunc(d.Servers, func(s api.RedisServer) bool { return s.Copies() > 1 && !s.Deleted }) {
		return nil
	}
	var out []api.Identity
	d.Nodes = d.Regular(d.Nodes)
	nodes := slices.Concat(kind.Group(d.Nodes, api.RoleWorker), kind.Group(d.Nodes, api.RoleData), kind.Group(d.Nodes, api.RoleMain))
	if d.Facts().ElasticWorkers { // workers come and go, and the firewall only lets Sentinels run on data nodes
		nodes = d.VolumeNodes()
	}
	runs := map[string]bool{}
	for _, a := range current {
		runs[a.Node] = runs[a.Node] || a.Service == api.ServiceSentinel
	}
	rank := func(n api.Identity) []int {
		near := slices.ContainsFunc(out, func(o api.Identity) bool { return o.Zone == n.Zone })
		away := slices.Contains(d.Silent, n.Name) || slices.Contains(d.Lost, n.Name)
		return []int{kind.Bit(!runs[n.Name]), kind.Bit(away), kind.Bit(near)}
	}
	for len(nodes) > 0 && len(out) < api.Sentinels {
		best := kind.Best(nodes, rank)
		out = append(out, best)
		nodes = slices.DeleteFunc(nodes, func(n api.Identity) bool { return n.Name == best.Name })
	}
	return out
}

// Sentinels returns the units of the Redis Sentinels, and their addresses (host:port).
func Sentinels(d api.Target, current []api.Assignment) (out []kind.Unit, addresses []string) {
	image := d.Images.Of(d.Redis.Engine)
	for _, n := range sentinelNodes(d, current) {
		unit := sentinel.SentinelUnit(image)
		at := slices.IndexFunc(d.Servers, func(s api.RedisServer) bool { return s.Copies() > 1 })
		files, dirs := sentinel.SentinelFiles(d.Servers[at].Manager)
		a := api.Assignment{Node: n.Name, Unit: unit.Name, Text: unit.Text, Files: files, Dirs: dirs, Service: api.ServiceSentinel}
		out = append(out, kind.Unit{Assignment: a, Image: image, Reason: "replaces failed primaries of Redis servers"})
		addresses = append(addresses, kind.HostPort(n.Address, api.SentinelPort))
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

// Discards returns the units that delete the data of deleted servers and copies, after their instances have ended.
func Discards(deployment api.Target, current []api.Assignment) []kind.Unit {
	var out []kind.Unit
	volumes := slices.Sorted(maps.Keys(deployment.Volumes))
	for _, server := range deployment.Servers {
		first, _ := slices.BinarySearch(volumes, server.Service())
		for _, volume := range volumes[first:] {
			if !strings.HasPrefix(volume, server.Service()) {
				break
			}

			number := server.CopyOf(volume)
			runs := func(a api.Assignment) bool {
				return a.Service == server.Service() && !a.Once() && a.Instance.Number == number
			}
			wanted := !server.Deleted && number <= server.Copies()
			if number == 0 || wanted || slices.ContainsFunc(current, runs) {
				continue
			}

			node, _ := api.SplitLocation(deployment.Volumes[volume]) // if its disk is lost, the unit finds nothing on the new one
			unit := units.Discard(volume, units.InstanceName(api.Service{Name: server.Service()}, number), deployment.Disks[node].ID)
			reason := "somebody has deleted " + server.Name
			switch {
			case server.Expired:
				reason = server.Name + " has expired"
			case !server.Deleted:
				reason = server.Name + " has fewer replicas"
			}
			out = append(out, kind.Once(node, server.Service(), unit, reason))
		}
	}
	return out
}

// serverImage returns the unit that downloads an engine for all Redis servers of a data node. Unlike that of the Redis Cluster, it
// waits for the disk.
func serverImage(d api.Target, node string, engine api.Engine) kind.Unit {
	unit := units.Image(string(cmp.Or(engine, api.EngineRedis))+"_servers", d.Images.Of(engine), d.Images.Source)
	a := api.Assignment{Node: node, Unit: unit.Name, Text: unit.Text}
	if disk := d.Disks[node].ID; disk != "" {
		a.Needs = units.DiskName(disk)
	}
	return kind.Unit{Assignment: a, Reason: "a Redis server there needs it"}
}

// Refillable reports whether a volume is lost, and belongs to a Redis server that still has another copy. It is lost
// with a disk that is replaced, or with a working main node that leaves the stack.
func Refillable(d api.Target, volume string) bool {
	node, disk := api.SplitLocation(d.Volumes[volume])
	replaced := d.Disks[node].ID != "" && d.Disks[node].ID != disk
	left := node != "" && d.MainsWork() && !kind.HasNode(d.Nodes, node)
	if !replaced && !left {
		return false
	}
	for _, s := range d.Servers {
		for number := 1; s.CopyOf(volume) > 0 && number <= s.Copies(); number++ {
			if intact(d, api.CopyVolume(s.Service(), number)) {
				return true
			}
		}
	}
	return false
}

// LostAllData reports whether all copies of the Redis server with this name were on disks that are replaced.
func LostAllData(d api.Target, name string) bool {
	server, found := lists.Find(d.Servers, func(s api.RedisServer) bool { return s.Name == name })
	for number := 1; found && number <= server.Copies(); number++ {
		node, disk := api.SplitLocation(d.Volumes[api.CopyVolume(server.Service(), number)])
		if now := d.Disks[node].ID; now == "" || now == disk {
			return false
		}
	}
	return found
}

// intact reports whether the stack still has the disk of a volume.
func intact(d api.Target, volume string) bool {
	node, disk := api.SplitLocation(d.Volumes[volume])
	if d.MainsWork() {
		return kind.HasNode(d.Nodes, node) && disk == d.Disks[node].ID
	}
	return disk != "" && disk == d.Disks[node].ID
}

// portObstacles returns the published ports that Redis servers on request already use, one sentence each.
func portObstacles(d api.Target, current []api.Assignment) (out []string) {
	users := map[int]string{}
	for _, s := range d.Servers {
		users[s.Port] = s.Name
	}
	for _, a := range current {
		for _, port := range scheduler.NodePorts(a) {
			if api.IsRedisServer(a.Service) {
				users[port] = api.ServerOf(a.Service)
			}
		}
	}
	for _, s := range d.Services {
		for _, port := range s.Ports {
			if user := users[port.Published]; user != "" && port.Published > 0 {
				out = append(out, fmt.Sprintf("%s publishes port %d, which Redis server %s uses (choose another port, or run `devctl redis delete %[3]s`)", s.Name, port.Published, user))
			}
		}
	}
	return out
}
