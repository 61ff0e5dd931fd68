// Package capacity shares the nodes' memory between services, Redis servers and PostgreSQL servers. It describes these
// servers to package scheduler, and says whether more of them fit. It is pure.
package capacity

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/redis/sentinel"
)

// Schedule places the services and the Redis servers of a deployment.
func Schedule(d api.Target, current []api.Assignment) *scheduler.Schedule {
	ports := map[int]string{api.SentinelPort: api.ServiceSentinel}
	for _, f := range d.Folders {
		ports[f.Port] = f.Name
	}
	return scheduler.New(d, current, scheduler.Tenants{
		Servers:  Servers(d),
		Held:     func(node string) int64 { return Held(d, node) },
		Ports:    ports,
		Locality: locality(d),
	})
}

// locality returns where the replicated folders of each service are complete. While a new folder gets its first
// replicas, no node counts as filling: otherwise all instances would start on one node.
func locality(d api.Target) map[string]scheduler.Locality {
	out := map[string]scheduler.Locality{}
	for _, s := range d.Services {
		for _, v := range s.Folders {
			f, data := d.Folders.Named(v.Name), out[s.Name]
			data.Volume = s.Folders[0].Name
			for _, n := range d.FolderNodes() {
				if !f.On(n.Name).Ready() {
					data.Unready = append(data.Unready, n.Name)
				}
				if f.Spread && !f.On(n.Name).Complete {
					data.Filling = append(data.Filling, n.Name)
				}
			}
			out[s.Name] = data
		}
	}
	return out
}

// Servers returns the Redis servers that should run.
func Servers(d api.Target) (out []scheduler.Server) {
	for i, s := range d.Servers {
		if !s.Deleted {
			out = append(out, scheduler.Server{
				Service: sentinel.Server(s, d.Images.Of(s.Engine)),
				Index:   i, Memory: s.Memory, PerNode: s.PerNode, Seed: s.Hash + s.Group,
			})
		}
	}
	return out
}

// IsServer reports whether a service runs a server on request, and not a part of a Compose file.
func IsServer(service string) bool { return api.IsRedisServer(service) || api.IsPostgres(service) }

// room returns how much of a worker's memory no instance has reserved. What is free at the moment does not count, because others may
// need it later.
func room(d api.Target, all []scheduler.Instance, worker string) int64 {
	free := d.Sizes[worker] - Held(d, worker)
	for n := range all {
		if all[n].Node.Name == worker {
			free -= all[n].Reserved()
		}
	}
	return free
}

// Held returns how much of a node's memory the copies of PostgreSQL servers have. They get their nodes first.
func Held(d api.Target, node string) (bytes int64) {
	for _, s := range d.Postgres {
		if _, has := s.CopyOn(node); has && !s.Deleted {
			bytes += s.Memory
		}
	}
	return bytes
}

// Lack returns how much more memory a node would need for everything on it. It is 0 if its size is unknown.
func Lack(d api.Target, current []api.Assignment, node string) int64 {
	if d.Sizes[node] == 0 {
		return 0
	}
	return max(0, -room(d, Schedule(d, current).Instances, node))
}

// Roomy reports whether even the smallest node has room for everything. This is much cheaper than NoRoom.
func Roomy(d api.Target) bool {
	var sum float64 // requests can have any size
	for _, s := range d.Servers {
		sum += float64(s.Memory) * float64(s.Copies())
	}
	for _, s := range d.Postgres { // a node has at most one copy
		sum += float64(s.Memory)
	}
	for _, s := range d.Services {
		sum += float64(s.Memory) * float64(s.Instances)
	}
	return len(d.Sizes) > 0 && sum <= float64(slices.Min(slices.Collect(maps.Values(d.Sizes))))
}

// NoRoom returns why the nodes have too little memory for a new or changed Redis server, or "" if they have enough. As for
// Kind.Units, d.Nodes and current are sorted.
func NoRoom(d api.Target, current []api.Assignment, s api.RedisServer) string {
	d.Nodes = d.AllNodes() // spares start if it needs them
	d.Servers = slices.DeleteFunc(slices.Clone(d.Servers), func(o api.RedisServer) bool { return o.Name == s.Name })
	without := d.Servers
	d.Servers = append(d.Servers, s)
	all := Schedule(d, current).Instances
	at := slices.IndexFunc(all, func(i scheduler.Instance) bool {
		return i.Service.Name == s.Service() && d.Sizes[i.Node.Name] > 0 && room(d, all, i.Node.Name) < 0
	})
	if at < 0 {
		return ""
	}
	const mib = 1 << 20
	d.Servers = without
	others := Schedule(d, current).Instances
	if i := all[at]; d.Volumes[i.Service.Volumes[0].Name] != "" {
		return fmt.Sprintf("the data of %s is on %s, which has only %d MiB for it", s.Name, i.Node.Name, max(0, room(d, others, i.Node.Name))/mib)
	}
	var free []string
	for _, w := range d.VolumeNodes() {
		if d.Sizes[w.Name] > 0 {
			free = append(free, fmt.Sprintf("%s has %d MiB", w.Name, max(0, room(d, others, w.Name))/mib))
		}
	}
	what := fmt.Sprintf("no %s has %d MiB free", d.VolumeHost(), s.Memory/mib)
	if s.Copies() > 1 {
		what = fmt.Sprintf("the %ss have no room for %d members of %d MiB", d.VolumeHost(), s.Copies(), s.Memory/mib)
	}
	return what + ": " + strings.Join(free, ", ")
}
