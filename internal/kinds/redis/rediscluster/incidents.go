package rediscluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
)

// slowLogPause is the time between two looks at the slow logs of the primaries.
const slowLogPause = 10 * time.Second

// incidentLog is what the leader has seen of the shards. A new leader starts without failovers.
type incidentLog struct {
	byShard   map[int]redis.Incidents
	primaries map[int]api.ShardMember // by shard
	looked    time.Time               // at the slow logs
}

// update records failovers and slow commands, and returns the incidents by shard.
func (l *incidentLog) update(ctx context.Context, status api.RedisStatus, admin redis.Credentials, now time.Time) map[int]redis.Incidents {
	slow := make([]redis.SlowCommand, len(status.Shards))
	if status.State == "ok" && now.Sub(l.looked) >= slowLogPause {
		l.looked = now
		var all sync.WaitGroup
		for i, shard := range status.Shards {
			all.Go(func() {
				slow[i], _ = redis.LatestSlowCommand(ctx, shard.Primary.Address, admin) // the next look may succeed
			})
		}
		all.Wait()
	}

	byShard := map[int]redis.Incidents{}
	primaries := map[int]api.ShardMember{}
	for i, shard := range status.Shards {
		number := i + 1
		incidents := l.byShard[number]
		incidents.AddSlow(slow[i])
		before := l.primaries[number]
		primaries[number] = cmp.Or(shard.Primary, before)
		if before.Address != "" && !before.InSync && before.Address != primaries[number].Address { // not a planned handover
			incidents.AddFailover(now)
		}
		if incidents != (redis.Incidents{}) {
			byShard[number] = incidents
		}
	}
	l.byShard = byShard
	l.primaries = primaries
	return byShard
}

// conditions names the members that were killed for lack of memory, and the shards with slow commands or repeated failovers.
func conditions(s kind.State) (out api.Conditions) {
	for _, kills := range s.Killed()[api.ServiceRedis] {
		out = append(out, kills.Condition(api.CodeRedisOutOfMemory, "", "raise devctl:redis.maxmemory", s.Time))
	}

	all := Key.In(s.Values).Incidents
	for _, shard := range slices.Sorted(maps.Keys(all)) {
		out = append(out, all[shard].Conditions("", fmt.Sprintf("shard %d of the Redis Cluster", shard), s.Time)...)
	}
	return out
}
