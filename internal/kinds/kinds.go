// Package kinds lists the kinds of services that devctl deploys.
package kinds

import (
	"cmp"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgresbackups"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/kinds/redis/redisbackups"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/kinds/redis/redishost"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/internal/kinds/redis/valkey"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/services/environments"
	"devctl/internal/kinds/services/folders"
	"devctl/internal/kinds/services/routes"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/internal/kinds/transport"
	"devctl/internal/kinds/watch/alarms"
	"devctl/internal/kinds/watch/chaos"
	"devctl/internal/kinds/watch/monitoring"
	"devctl/internal/kinds/web/balancer"
	"devctl/internal/kinds/web/front"
	"devctl/internal/kinds/web/login"
)

// All contains each kind, in the order in which new services start.
var All = []kind.Kind{
	transport.Kind,
	rediscluster.Kind,
	balancer.Kind,
	containers.Kind,
	routes.Kind,
	routes.Network,
	front.Kind,
	login.Kind,
	redishost.Kind,
	redisservers.Kind,
	valkey.Kind,
	postgreshost.Kind,
	postgresservers.Kind,
	postgresbackups.Kind,
	BackupSources.Kind(),
	redisbackups.Kind,
	volumebackups.Kind,
	folders.Kind,
	folders.OnDataNodes,
	environments.Kind,
	monitoring.Kind,
	alarms.Kind,
	chaos.Kind,
}

// RolloutOf returns how a service changes.
func RolloutOf(service string) (out kind.Rollout) {
	for i := range All {
		if rollout := All[i].Rollout; rollout != nil {
			out = cmp.Or(out, rollout(service))
		}
	}
	return out
}

// RollBack returns the services of an earlier deployment, with what must stay as it is now.
func RollBack(earlier, now []api.Service) []api.Service {
	for _, k := range All {
		if k.RollBack != nil {
			earlier = k.RollBack(earlier, now)
		}
	}
	return earlier
}

// ServiceOf returns the service that an assignment is part of. An older devctl did not name it.
func ServiceOf(a api.Assignment) string {
	switch {
	case a.Service != "":
		return a.Service
	case a.Shard > 0:
		return api.ServiceRedis
	default:
		return api.ServiceBalancer
	}
}

// PartOf returns of which part of its service's data a unit is a copy, or 0.
func PartOf(a api.Assignment) (out int) {
	for i := range All {
		if part := All[i].Part; part != nil {
			out = cmp.Or(out, part(a))
		}
	}
	return out
}

// Saved reports whether a node has such a copy complete on its disk.
func Saved(n api.NodeRecord, a api.Assignment) bool {
	return slices.ContainsFunc(All, func(k kind.Kind) bool { return k.Saved != nil && k.Part(a) > 0 && k.Saved(n, a) })
}

// Stranded reports whether such a copy can only get in sync after it has changed.
func Stranded(a api.Assignment, current []api.Assignment, nodes kind.Nodes) bool {
	return slices.ContainsFunc(All, func(k kind.Kind) bool { return k.Stranded != nil && k.Stranded(a, current, nodes) })
}

// ChecksPasswords reports whether a unit is a copy of data that the Passwords of its kind protect. Its files have their hashes.
func ChecksPasswords(a api.Assignment) bool {
	return slices.ContainsFunc(All, func(k kind.Kind) bool { return len(k.Passwords) > 0 && k.Part != nil && k.Part(a) > 0 })
}

// Lacks returns the first thing that a service waits for before it serves all its data, or "".
func Lacks(st api.Status) (out string) {
	for _, k := range All {
		if k.Lacks != nil {
			out = cmp.Or(out, k.Lacks(st))
		}
	}
	return out
}

// Needs reports whether a service cannot do without the node now. The error says why waiting will not help.
func Needs(st api.Status, node api.Identity) (bool, error) {
	for _, k := range All {
		if k.Needs != nil && cmp.Or(k.Role, node.Role) == node.Role {
			if needed, err := k.Needs(st, node.Name); needed {
				return true, err
			}
		}
	}
	return false, nil
}
