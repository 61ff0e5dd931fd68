package rediscluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis/cluster"
)

// Slots is the number of hash slots of any Redis Cluster.
const Slots = 16384

func status(v kind.View) kind.Status {
	if v.Deployment.Redis.Shards == 0 {
		return kind.Status{}
	}
	lags := lagging(v)
	change := Key.In(v.Values).Resharding
	return kind.Status{
		Conditions: slices.Concat(fullDisks(v), lagConditions(Key.In(v.Values).Status(), lags), bypassing(v), smallNodes(v)),
		Emptied:    slices.Repeat([]string{api.ServiceRedis}, kind.Bit(change != nil && change.Emptied && change.Shards == v.Deployment.Redis.Shards)),
		Lagging:    slices.Repeat([]string{api.ServiceRedis}, kind.Bit(len(lags) > 0)), Unsaved: unsavedNodes(v), Lines: []kind.Line{line(v, len(lags) > 0)},
	}
}

// lagConditions gives codes to the result of lagging, whose first item is about the whole cluster.
func lagConditions(r api.RedisStatus, lags []string) (out api.Conditions) {
	for i, lag := range lags {
		code := api.CodeClusterIncomplete
		switch {
		case i == 0 && r.State == "fail":
			code = api.CodeClusterDown
		case i == 0 && r.Resharding != nil:
			code = api.CodeClusterChanging
		}
		out = append(out, code.Of("", "%s", lag))
	}
	return out
}

// unsaved returns why a member may lose its copy in a restart although it is in sync, or "" if it does not.
func unsaved(v kind.View, member api.Assignment) string {
	if member.Shard == 0 {
		return ""
	}
	switch n, live := v.Node(member.Node); {
	case !live:
	case Key.In(v.Values).Machines[n.Name] != n.ID: // a machine that was replaced within seconds has lost its members
		return fmt.Sprintf("the Redis Cluster has not been checked since %s joined", n.Name)
	case slices.ContainsFunc(n.Redis, func(r api.RedisInstance) bool { return r.Shard == member.Shard && r.Copy == api.CopyMemory }):
		return fmt.Sprintf("%s on %s has not saved its new copy to disk yet", member.Unit, n.Name)
	}
	return ""
}

// unsavedNodes returns the nodes with an unsaved member or a full disk.
func unsavedNodes(v kind.View) []string {
	var out []string
	for _, n := range v.Nodes {
		if slices.ContainsFunc(n.Redis, func(r api.RedisInstance) bool { return r.DiskFull }) {
			out = append(out, n.Name)
		}
	}
	for _, a := range v.Assignments {
		if unsaved(v, a) != "" {
			out = append(out, a.Node)
		}
	}
	return out
}

// fullDisks returns the members that have no space left for their data. They may not report it themselves: a replica that
// cannot take a copy is only out of sync.
func fullDisks(v kind.View) (out api.Conditions) {
	for _, n := range v.Nodes {
		for _, r := range n.Redis {
			if r.DiskFull {
				c := api.CodeClusterIncomplete.Of("", "the disk of %s on %s is full", cluster.MemberUnit(r.Shard, "").Name, n.Name).On(n.Name)
				out = append(out, c.WithNext("free space for %s there, and Redis continues by itself", cluster.DataFolder(r.Shard)))
			}
		}
	}
	return out
}

// bypassing returns a member that does not announce its address at the endpoint yet. Clients with TLS cannot use the addresses that
// they learn from it.
func bypassing(v kind.View) api.Conditions {
	if v.Deployment.Redis.Endpoint == "" {
		return nil
	}
	for _, n := range v.Nodes {
		for _, r := range n.Redis {
			var lacks string
			switch {
			case r.Direct:
				lacks = "does not send clients to the endpoint yet"
			case r.SharedPort && hasPortForEach(v.Assignments, r.Shard):
				lacks = "does not have its own port at the endpoint yet"
			default:
				continue
			}
			unit := cluster.MemberUnit(r.Shard, "").Name
			return api.Conditions{api.CodeClusterIncomplete.Of("", "%s on %s %s", unit, n.Name, lacks).On(n.Name)}
		}
	}
	return nil
}

// hasPortForEach reports whether each member of a shard can get one of api.RedisMemberPorts.
func hasPortForEach(all []api.Assignment, shard int) bool {
	ports := api.RedisMemberPorts(shard)
	return lists.Count(all, func(a api.Assignment) bool { return a.Shard == shard }) <= ports.Last-ports.First+1
}

// besideRedis is the memory that a data node needs in addition to Redis.
const besideRedis = 200 << 20

// smallNodes returns the data nodes that have too little memory, so that the kernel may kill a Redis. A Redis may
// need two and a half times the size of its data. This happens when it gives a new replica its first copy while clients
// write. It then holds the old data, the new data, and what waits for the replica.
func smallNodes(v kind.View) (out api.Conditions) {
	members := map[string]int{}
	for _, a := range v.Assignments {
		if a.Shard > 0 {
			members[a.Node]++
		}
	}

	for _, n := range v.Nodes {
		needs := uint64(v.Deployment.Redis.MaxMemory)*5/2*uint64(members[n.Name]) + besideRedis
		if members[n.Name] > 0 && n.Memory > 0 && n.Memory < needs {
			c := api.CodeNodeTooSmall.Of(n.Name, "%s has %d MiB of memory, but Redis may need %d MiB", n.Name, n.Memory>>20, needs>>20)
			out = append(out, c.WithNext("lower devctl:redis.maxmemory or use a larger machine"))
		}
	}
	return out
}

// lagging returns what keeps the cluster from serving every slot with every replica in sync.
func lagging(v kind.View) []string {
	members := 0
	doubt := ""
	for _, a := range v.Assignments {
		if a.Shard > 0 {
			members++
			doubt = cmp.Or(unsaved(v, a), doubt)
		}
	}
	shards := v.Deployment.Redis.Shards
	switch r := Key.In(v.Values).Status(); {
	case r.Resharding != nil:
		return append([]string{"Redis is " + progress(*r.Resharding)}, r.Problems...)
	case len(r.Problems) > 0:
		return r.Problems
	case r.State == "none" && members == 0:
		return []string{"Redis has no members yet"}
	case r.State != "ok":
		return []string{fmt.Sprintf("the Redis Cluster is incomplete: state %s, %d of %d slots served", r.State, r.SlotsAssigned, Slots)}
	case r.Primaries != shards || r.Replicas < members-r.Primaries:
		return []string{fmt.Sprintf("Redis has %d of %d primaries, and %d of %d replicas in sync", r.Primaries, shards, r.Replicas, members-shards)}
	case doubt != "":
		return []string{doubt}
	}
	return nil
}

func line(v kind.View, lags bool) kind.Line {
	replicas := lists.Count(v.Assignments, func(a api.Assignment) bool { return a.Shard > 0 }) - v.Deployment.Redis.Shards
	level := kind.Info
	text := ""
	switch r := Key.In(v.Values).Status(); {
	case r.State == "none":
		text = "waiting for its members"
	case r.State == "ok" && r.Resharding != nil:
		text = progress(*r.Resharding)
	case r.State == "ok" && !lags:
		text = fmt.Sprintf("complete, %d primaries and %d replicas in sync", r.Primaries, r.Replicas)
	case r.State == "ok":
		text = fmt.Sprintf("all slots are served, %d of %d replicas are in sync", r.Replicas, replicas)
	case r.State == "forming":
		text = fmt.Sprintf("forming, %d of %d slots", r.SlotsAssigned, Slots)
	default:
		level = kind.Error
		text = fmt.Sprintf("incomplete, %d of %d slots served", r.SlotsAssigned, Slots)
		if len(r.Problems) > 0 {
			text += ": " + strings.Join(r.Problems, "\n  ")
		}
	}
	return kind.Line{About: "redis", Level: level, Message: "Redis: " + text}
}

func correct(n *api.NodeRecord, current []api.Assignment) {
	n.Redis = slices.DeleteFunc(n.Redis, func(r api.RedisInstance) bool {
		return !slices.ContainsFunc(current, func(a api.Assignment) bool { return a.Node == n.Name && a.Shard > 0 && a.Shard == r.Shard })
	})
}

// Lacks says what the cluster waits for before it serves all slots, or returns "".
func Lacks(st api.Status) string {
	if r := st.Redis.Resharding; r != nil {
		return strings.Join(append([]string{"Redis: " + r.String()}, st.Redis.Problems...), "; ")
	}
	if st.Endpoint.Port == 0 || st.Redis.State == "ok" {
		return ""
	}
	return fmt.Sprintf("the Redis cluster to form: %s, %d of %d slots", cmp.Or(st.Redis.State, "none"), st.Redis.SlotsAssigned, Slots)
}
