package capacity

import (
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
)

const (
	// SpareReason tells users why a spare starts.
	SpareReason = "Redis servers need more room"
	// minRoom is the least memory that the stack keeps free for the next Redis server.
	minRoom = 64 << 20
)

// UsedSpares returns the names of the spares that have a volume or a copy of a Redis server.
func UsedSpares(spares []api.Identity, volumes map[string]string, current []api.Assignment) []string {
	var out []string
	for _, n := range spares {
		used := slices.ContainsFunc(current, func(a api.Assignment) bool { return a.Node == n.Name && api.IsRedisServer(a.Service) })
		for _, location := range volumes {
			node, _ := api.SplitLocation(location)
			used = used || node == n.Name
		}
		if used {
			out = append(out, n.Name)
		}
	}
	return out
}

// SparesFollowLoad reports whether the spares are workers that also come and go with the load.
func SparesFollowLoad(d *api.Deployment) bool { return d.Autoscale != nil && d.Workers == nil }

// NeededSpares returns the names of the spares that must run. They leave room for all Redis servers, and for one more of the
// largest size. It prefers the spares that are on. While a node does not respond, its room is unknown: then all of these stay, and
// only real requests add more.
func NeededSpares(d api.Target, current []api.Assignment, on []string) []string {
	needed, candidates := UsedSpares(d.Spares, d.Volumes, current), slices.Clone(on)
	for _, n := range d.Spares {
		candidates = append(candidates, n.Name)
	}
	next := api.RedisServer{Name: "_next", Memory: minRoom} // no request can have this name
	for _, s := range d.Servers {
		if !s.Deleted {
			next.Memory = max(next.Memory, s.Memory)
		}
	}
	switch {
	case len(d.Silent) > 0:
		needed = append(needed, on...)
	case len(d.Servers) > 0 || !SparesFollowLoad(&d.Deployment):
		// Otherwise only services lack room, and they get their own workers.
		d.Servers = append(slices.Clone(d.Servers), next)
	}
	for _, name := range candidates {
		if slices.Contains(needed, name) {
			continue
		}
		grown := d
		grown.Deployment = d.WithSpares(needed)
		if !Schedule(grown, current).Waiting {
			break
		}
		needed = append(needed, name)
	}
	return lists.Union(needed)
}
