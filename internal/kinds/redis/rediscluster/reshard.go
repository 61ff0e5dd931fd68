package rediscluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/web/balancer"
	"devctl/internal/redis/cluster"
)

// fitPercent is the share of maxmemory that a shard may be expected to use after a shrink. Slots differ in size.
const fitPercent = 90

// overflow returns why the keys of surplus shards do not fit into the others. Each of these gets its share of the slots that move.
func overflow(d api.Target) []string {
	var data, slots, fullest int64
	for shard, use := range d.ShardUses {
		if shard > d.Redis.Shards {
			data += use.Data
			slots += int64(use.Slots)
		}
	}
	for shard, use := range d.ShardUses {
		if more := int64(cluster.Quota(shard, d.Redis.Shards) - use.Slots); more > 0 && slots > 0 {
			fullest = max(fullest, use.Used+data*more/slots)
		}
	}
	if needs := fullest * 100 / fitPercent; needs > d.Redis.MaxMemory {
		return []string{fmt.Sprintf("the Redis data does not fit into %d shards of %d MiB (raise devctl:redis.maxmemory to %d MiB, or delete keys first)",
			d.Redis.Shards, d.Redis.MaxMemory>>20, (needs-1)>>20+1)}
	}
	return nil
}

// movePause is the time after a failed move. A primary that has taken over meanwhile waits for the next one.
const movePause = 200 * time.Millisecond

// work moves slots whenever a pass has found that the number of shards changes, until ctx ends.
func (k *keeper) work(ctx context.Context, l kind.Leader) error {
	return k.due.Serve(ctx, func() {
		for more := true; more; {
			var err error
			if more, err = move(ctx, l); err == nil {
				continue
			}
			if backoff.Sleep(ctx, movePause) != nil {
				return
			}
			l.Log.Warn("cannot move slots of Redis, retrying", "error", err)
		}
	})
}

// move works for a moment, and reports whether there may be more to do. Slots only move while the stored status says so, because backups
// rely on that.
func move(ctx context.Context, l kind.Leader) (more bool, err error) {
	s, err := l.Look(ctx)
	if err != nil {
		return true, err
	}
	if r := Key.In(s.Values).Resharding; r == nil || r.Emptied || s.Deployment == nil {
		return false, nil
	}
	admin, err := Admin(ctx, l.Controller)
	if err != nil {
		return true, err
	}
	return cluster.Mover{Spec: s.Deployment.Redis, Members: Members(s), Admin: admin, Confirm: l.Confirm, Hold: !reachable(s)}.Move(ctx)
}

// reachable reports whether clients can follow a redirect to any shard. The proxies of services reload for a new port too.
func reachable(s kind.State) bool {
	return s.Deployment.Balancer.Shards == 0 || !slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool {
		n, live := s.Node(a.Node)
		return live && (a.Service == api.ServiceProxy && !s.Units.Done(a) || balancer.Runs(a) && !balancer.ServesShards(n, *s.Deployment, s.Assignments))
	})
}

// progressStep is after how many slots the progress becomes another event.
const progressStep = 512

func progress(r api.Resharding) string {
	if r.SlotsLeft == 0 {
		return fmt.Sprintf("changing to %d shards, all slots have moved", r.Shards)
	}
	return fmt.Sprintf("changing to %d shards, at most %d slots left to move", r.Shards, (r.SlotsLeft+progressStep-1)/progressStep*progressStep)
}
