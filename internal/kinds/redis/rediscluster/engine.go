package rediscluster

import (
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/valkey"
)

func runsValkey(a api.Assignment) bool { return a.Shard > 0 && valkey.Runs(a) }

func runsRedis(a api.Assignment) bool { return a.Shard > 0 && !valkey.Runs(a) }

// engineObstacles refuses the changes after which Redis would have to read what Valkey wrote.
func engineObstacles(d api.Target, current []api.Assignment) []string {
	switch wanted := d.Redis.Engine == api.EngineValkey; {
	case !wanted && slices.ContainsFunc(current, runsValkey):
		return []string{"the Redis Cluster cannot change back from Valkey in place, because Redis cannot read its files " +
			"(keep devctl:redis.engine: valkey, or move the keys with `devctl destroy` and `devctl recover`)"}
	case wanted && slices.ContainsFunc(current, runsRedis) && api.AssignedShards(current) != d.Redis.Shards:
		return []string{"the engine and the number of Redis shards cannot change at the same time (change one of them first)"}
	}
	return nil
}

// stranded reports whether a member runs Redis, and needs a copy from a primary that runs Valkey. It cannot read one.
func stranded(a api.Assignment, current []api.Assignment, nodes kind.Nodes) bool {
	var waits, newer bool
	for _, member := range current {
		if a.Shard == 0 || member.Shard != a.Shard {
			continue
		}
		n, _ := nodes.Node(member.Node)
		at := slices.IndexFunc(n.Redis, func(r api.RedisInstance) bool { return r.Shard == a.Shard })
		switch {
		case at < 0:
		case member.Node == a.Node:
			waits = runsRedis(member) && n.Redis[at].Slots == 0 && !n.Redis[at].LinkUp
		case runsValkey(member) && n.Redis[at].Slots > 0:
			newer = true
		}
	}
	return waits && newer
}
