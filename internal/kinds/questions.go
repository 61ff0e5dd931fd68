package kinds

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/kinds/services/routes"
	"devctl/internal/kinds/watch/alarms"
	"devctl/internal/kinds/watch/monitoring"
	"devctl/internal/kinds/web/balancer"
	"devctl/internal/kinds/web/login"
)

// Only one kind answers each of the questions below, so kind.Kind has no hook for them.

// RollBack returns the services of an earlier deployment, with what must stay as it is now.
func RollBack(earlier, now []api.Service) []api.Service { return login.KeepAuth(earlier, now) }

// Lacks returns what a service waits for before it serves all its data, or "".
func Lacks(st api.Status) string { return rediscluster.Lacks(st) }

// Reserves returns the bytes of memory that an assignment takes before services get any.
func Reserves(d *api.Deployment, a api.Assignment) int64 { return rediscluster.Reserves(d, a) }

// Dispensable reports whether a stack is healthy without a unit. A service can break the monitoring with its metrics.
func Dispensable(unit string) bool { return api.IsInstance(unit) || monitoring.IsUnit(unit) }

// Grown returns how many instances a service has after alarms have added some.
func Grown(d api.Deployment, s api.Service) int {
	return alarms.Instances(d, s, d.Scaled.Grown[s.Name])
}

// Balances reports whether an assignment makes its node a load balancer.
func Balances(a api.Assignment) bool { return balancer.Runs(a) }

// Adapt returns an assignment without what this node cannot run, and the reason, which becomes the unit's message.
func Adapt(a api.Assignment) (_ api.Assignment, reason string) { return routes.Adapt(a) }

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

// Placement returns what the load balancers must know about other nodes. addresses are by node.
func Placement(sorted []api.Assignment, addresses map[string]string) api.Placement {
	return balancer.Placement(sorted, addresses)
}

// NextCalls returns the calls after what the values show, and the runs for them. waiting runs have not ended yet.
func NextCalls(old []kind.TaskCall, d api.Deployment, v kind.Values, waiting int, now time.Time) ([]kind.TaskCall, []api.Run) {
	return alarms.NextCalls(old, d, alarms.Key.In(v).Firing, waiting, now)
}

// AddUsage gives the next deployment the sizes of the data that nodes report under the current one.
func AddUsage(next *api.Deployment, current api.Deployment, nodes []api.NodeRecord) {
	next.ShardData, next.ShardUses = current.LargestShard(nodes), api.ShardUses(nodes)
}

// Describe adds what a client needs from the kinds to plan like the leader. target is what should run.
func Describe(to *api.Assigned, target api.Deployment, nodes []api.NodeRecord) {
	to.Servers = target.Servers
	if to.Deployment != nil {
		to.Folders, to.Postgres = target.Folders, target.Postgres
		to.ShardData, to.ShardUses = to.Deployment.LargestShard(nodes), api.ShardUses(nodes)
	}
}

// Replicated reports whether a volume has replicas on other nodes, or is about to get them.
func Replicated(d api.Deployment, volume string) bool {
	return d.Folders.Named(volume).Name != "" || slices.Contains(api.FolderNames(d.OwnServices()...), volume)
}

// CheckMove refuses to move volumes whose kind places them itself.
func CheckMove(d api.Deployment, names []string) error {
	if slices.ContainsFunc(d.Postgres, func(p api.PostgresServer) bool { return slices.ContainsFunc(names, p.Owns) }) {
		return errors.New("a copy of a PostgreSQL server does not move: " +
			"`devctl postgres update NAME --replicas N` adds and removes copies")
	}
	if slices.ContainsFunc(names, func(name string) bool { return Replicated(d, name) }) {
		return fmt.Errorf("volume %s is replicated, so each %s has a copy and nothing has to move", names[0], d.VolumeHost())
	}
	return nil
}
