package containers

import (
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
	"devctl/units"
)

// nodesFor returns the nodes that can run a service.
func nodesFor(d api.Deployment, s api.Service) []api.Identity {
	if !api.IsRedisServer(s.Name) {
		d.Nodes = d.Regular(d.Nodes)
	}
	if len(s.Volumes) > 0 {
		return d.VolumeNodes()
	}
	return kind.Group(d.Nodes, api.RoleWorker)
}

// disks returns the units that mount the disks of data nodes. Instances wait for them, and they wait for the unit needs.
func disks(d api.Deployment, needs string) []kind.Unit {
	var out []kind.Unit
	used := slices.Collect(maps.Values(d.Volumes))
	for _, n := range kind.Group(d.VolumeNodes(), api.RoleData) {
		disk := d.Disks[n.Name]
		unit := units.Disk(disk, !slices.Contains(used, api.Location(n.Name, disk.ID)))
		a := api.Assignment{Node: n.Name, Unit: unit.Name, Text: unit.Text, Service: api.ServiceDisk + n.Name, Needs: needs}
		out = append(out, kind.Unit{Assignment: a, Reason: "keeps the volumes of services"})
	}
	return out
}

// setDisk sets the disk without which an instance does not start. If one of its volumes is on a lost disk, it waits for that one.
func (i *instance) setDisk(d api.Deployment) {
	own := d.Disks[i.node.Name].ID
	i.service.Disk = own
	for _, v := range i.service.Volumes {
		if _, disk := api.SplitLocation(d.Volumes[v.Name]); disk != "" && disk != own {
			i.service.Disk = disk
		}
	}
	i.reach.Disk = i.service.Disk
}

// unpublished returns the listeners of a data node. It has no clients, so it gets no certificates and no pages.
func unpublished(all []haproxy.Listener) []haproxy.Listener {
	all = slices.DeleteFunc(slices.Clone(all), func(l haproxy.Listener) bool { return l.Address == "" && len(l.Published) > 0 })
	for i := range all {
		all[i].Published, all[i].Certificate = nil, ""
	}
	return all
}

// toServers returns the listener with which the URLs of Redis servers work on a data node. The load balancers have the certificate.
func toServers(d api.Deployment, current []api.Assignment, ports haproxy.Servers) []haproxy.Listener {
	if ports.First == 0 {
		return nil
	}
	out := toBalancers(d, current, []int{ports.First})
	out[0].Last = ports.Last
	return out
}

// serverImage returns the unit that downloads the image for all Redis servers of a data node. Unlike that of the Redis Cluster, it
// waits for the disk.
func serverImage(d api.Deployment, node string) kind.Unit {
	unit := units.Image("redis_servers", d.Images.Redis, d.Images.Source)
	a := api.Assignment{Node: node, Unit: unit.Name, Text: unit.Text, Needs: units.DiskName(d.Disks[node].ID)}
	return kind.Unit{Assignment: a, Reason: "a Redis server there needs it"}
}

// Refillable reports whether a volume was on a disk that is replaced, and belongs to a Redis server that still has another copy.
func Refillable(d api.Deployment, volume string) bool {
	node, disk := api.SplitLocation(d.Volumes[volume])
	if now := d.Disks[node].ID; now == "" || now == disk {
		return false
	}
	for _, s := range d.Servers {
		for number := 1; s.CopyOf(volume) > 0 && number <= s.Copies(); number++ {
			if node, disk := api.SplitLocation(d.Volumes[api.CopyVolume(s.Service(), number)]); disk != "" && disk == d.Disks[node].ID {
				return true
			}
		}
	}
	return false
}

// Secrets returns the names of the services' secrets that are in a node's assignments, sorted.
func Secrets(node string, assignments []api.Assignment) []string {
	names := map[string]bool{}
	for _, a := range assignments {
		if a.Node != node {
			continue
		}
		for _, f := range a.Files {
			for _, found := range secretIn.FindAllStringSubmatch(f.Content, -1) {
				if SecretName.MatchString(found[1]) || found[1] == api.SecretServers {
					names[found[1]] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}
