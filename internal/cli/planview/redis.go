package planview

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/ignition/diff"
	"devctl/internal/base/lists"
	"devctl/internal/engine"
	"devctl/internal/kinds/redis/valkey"
	"devctl/internal/ops/resources"
	"devctl/internal/redis/cluster"
	"devctl/stacks"
)

// InputOf returns what a plan takes from the spec.
func InputOf(spec *stacks.Spec) Input {
	return Input{
		Stack: spec.Stack, Provider: spec.Provider, Displaced: spec.Displaced(), MainsWork: spec.MainsWork(),
		Replicas: spec.Redis.Replicas, NoShards: spec.Redis.Shards == 0,
	}
}

// pinned returns what cannot run while one of these nodes is away: services with a volume, and Redis servers with one copy. A group
// without fixed names stands for all nodes of its role.
func (d *Deployment) pinned(role api.Role, nodes []string) (names []string) {
	if d == nil {
		return nil
	}
	copies := map[string]int{}
	for _, a := range d.Before {
		copies[a.Service]++
	}
	for _, a := range d.Before {
		if a.Instance == nil || !runsOn(a, role, nodes) {
			continue
		}
		if api.IsRedisServer(a.Service) && copies[a.Service] == 1 {
			names = append(names, "Redis server "+api.ServerOf(a.Service))
		} else if api.IsPostgres(a.Service) && copies[a.Service] == 1 {
			names = append(names, postgresName(a.Service))
		} else if slices.ContainsFunc(d.ServicesAfter, func(s api.Service) bool { return s.Name == a.Service && len(s.Volumes) > 0 }) {
			names = append(names, a.Service)
		}
	}
	return lists.Union(names)
}

// postgresName returns what users call the server that a service of devctl runs.
func postgresName(service string) string {
	return "PostgreSQL server " + strings.TrimSuffix(service, api.PostgresServer{}.Service())
}

func runsOn(a api.Assignment, role api.Role, nodes []string) bool {
	return slices.Contains(nodes, a.Node) || slices.Contains(nodes, all(role)) && strings.Contains(a.Node, string(role))
}

// switching returns the PostgreSQL servers with several copies, of which one is on these nodes.
func (d *Deployment) switching(role api.Role, nodes []string) (names []string) {
	if d == nil {
		return nil
	}
	for _, a := range d.Before {
		if a.Instance != nil && api.IsPostgres(a.Service) && runsOn(a, role, nodes) {
			names = append(names, postgresName(a.Service))
		}
	}
	return lists.Without(lists.Union(names), d.pinned(role, nodes))
}

// knowsServices reports whether pinned and switching are complete.
func (d *Deployment) knowsServices() bool {
	return d.compared() && d.Unreadable == nil && len(d.Before) > 0
}

// copiesOf returns the assignments of a Redis server.
func copiesOf(server string, all []api.Assignment) []api.Assignment {
	return lists.Filter(all, func(a api.Assignment) bool { return a.Service == api.RedisServer{Name: server}.Service() })
}

// keepServer says how a service keeps its Redis server.
func keepServer(old api.Service) string { return keepLink("redis", old.Server) }

// ofServer compares the settings of a service's Redis server.
func (r *risks) ofServer(old, s api.Service, before []api.Assignment) {
	copies := copiesOf(s.Server, before)
	policy := s.ServerSettings.Eviction
	evicts := policy != "" && policy != api.NoEviction
	if evicts && len(copies) > 0 && policy != old.ServerSettings.Eviction {
		r.add(NoticeProtection, "Redis server %s of %s deletes keys when it is full (%s).", s.Server, s.Name, policy)
	}
	if s.ServerEngine == api.EngineValkey && len(copies) > 0 && !slices.ContainsFunc(copies, valkey.Runs) {
		r.add(NoticeProtection, "Redis server %s of %s %s", s.Server, s.Name, toValkey)
	}
}

const toValkey = "changes to Valkey. The only way back to Redis is through a backup."

func (r *risks) ofShards(before, after stacks.Values) {
	if before["redis.shards"] == "0" {
		return
	}
	if before["redis.open"] == "" && after["redis.open"] != "" {
		r.add(NoticeProtection, "Redis lets clients in without a password.")
	}
	if engine := after["redis.engine"]; engine == string(api.EngineValkey) && len(before) > 0 && before["redis.engine"] != engine {
		r.add(NoticeProtection, "The Redis Cluster %s", toValkey)
	}
	if after["redis.shards"] == "0" {
		r.add(NoticeDataLoss, "The Redis Cluster is removed with its data.")
	} else if before["redis.replicas"] != "0" && after["redis.replicas"] == "0" {
		r.add(NoticeProtection, "Redis loses its replicas: the data on a node is lost with it.")
	}
}

// addResharding adds a change of the number of shards to the deployment's group. Slots move after new units have started.
func (d *Deployment) addResharding(g *Group) {
	from, to := api.AssignedShards(d.Before), api.AssignedShards(d.After)
	if from == to || from == 0 || to == 0 {
		return
	}
	slots := 0
	for shard := 1; shard <= from; shard++ {
		slots += max(0, cluster.Quota(shard, from)-cluster.Quota(shard, to))
	}
	at := 0
	for at < len(g.Steps) && strings.HasPrefix(g.Steps[at], "start") {
		at++
	}
	g.Steps = slices.Insert(g.Steps, at, fmt.Sprintf("change Redis from %d to %d shards: move %d of 16384 slots with their keys", from, to, slots))
	why := "clients follow redirects while slots move, commands with several keys may need a retry, and backups wait"
	if g.Why != "" {
		why += "; " + g.Why
	}
	if g.Why = why; NoticePause.worse(g.Notice) {
		g.Notice = NoticePause
	}
}

// paused is the effect on clients of a clean failover.
const paused = "its keys reject writes for less than a second, and its clients reconnect"

// dataNodeNotice returns what clients of the Redis Cluster notice of an action on data nodes.
func dataNodeNotice(m Machines, replicas int) (Notice, string) {
	switch atOnce := m.Order == together; {
	case atOnce && m.Action == ActionReplace && len(m.Nodes) > 1:
		return NoticeDataLoss, "all data nodes are replaced at the same time, so Redis loses its data"
	case replicas == 0 && atOnce:
		return NoticeDataLoss, "Redis has no replicas: the data on a node is lost with it"
	case replicas == 0:
		return NoticeDataLoss, "Redis has no replicas, so the data on a node would be lost: devctl removes no data node until devctl:redis.replicas is at least 1"
	case m.Action == ActionRemove:
		return NoticePause, "the Redis data moves to other nodes first, and each primary hands over; " + paused
	case m.Action == ActionRestart:
		return NoticeFailover, "the machine stops without warning, and its primaries fail over: their keys reject writes for some seconds"
	}
	return NoticePause, "each primary hands over to a replica before its node is replaced; " + paused
}

// restartNotice returns what clients notice if a part of a member or of a load balancer changes.
func restartNotice(p Part, replicas int) (Notice, string) {
	switch {
	case p.Kind == diff.File && cluster.Renews(p.Before, p.After): // it gets them while it runs
	case strings.Contains(p.Name, "redis") && replicas == 0:
		return NoticeFailover, "changed Redis instances restart, and there are no replicas: their keys are unavailable meanwhile"
	case strings.Contains(p.Name, "redis"):
		return NoticePause, "changed Redis instances restart, and a primary hands over to a replica first; " + paused
	case strings.Contains(p.Name, "haproxy"), strings.Contains(p.Name, "keepalived"):
		return NoticeReconnect, "clients of the endpoint reconnect when their load balancer restarts or the address moves"
	}
	return NoticeNothing, ""
}

// passwordNotice says how new passwords affect users. Nothing restarts, but each HAProxy reloads its own passwords.
func passwordNotice(changes []Change) (Notice, string) {
	changed := func(names ...string) bool {
		return slices.ContainsFunc(changes, func(c Change) bool {
			return resources.Kind(c.Type) == "Password" && c.Op != engine.OpCreate && slices.Contains(names, c.Name)
		})
	}
	switch {
	case changed(api.SecretRedisCheck, api.SecretStats):
		return NoticeReconnect, "each HAProxy loads the new password, and closes its connections 30 seconds later"
	case changed(api.SecretRedisApp):
		return NoticeAccess, fmt.Sprintf("clients must use the new password within %.0f hours", api.KeepPasswords.Hours())
	}
	return NoticeNothing, ""
}
