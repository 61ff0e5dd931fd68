package redisservers

import (
	"context"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
)

// memoryPause is the time between two checks of the servers' memory.
const memoryPause = 10 * time.Second

// watched reports whether the team should know when the server is full. Those of the page belong to visitors.
func (one server) watched() bool { return !one.Deleted && !one.FromPage() }

func hasWatched(s kind.State) bool { return slices.ContainsFunc(Key.In(s.Values).All, server.watched) }

// watchMemory stores which servers are full, and their slow commands. It rests while there are no servers.
func (k *keeper) watchMemory(ctx context.Context, l kind.Leader) error {
	return k.present.Serve(ctx, func() {
		for backoff.Sleep(ctx, memoryPause) == nil {
			s, err := look(ctx, l.Controller)
			if err != nil || !hasWatched(s.State) { // the next pass wakes it again
				return
			}
			if err := markFull(ctx, l, s); err != nil {
				l.Log.Warn("cannot store which Redis servers are full, retrying", "error", err)
			}
			if err := recordSlowCommands(ctx, l, s); err != nil {
				l.Log.Warn("cannot store the slow commands of Redis servers, retrying", "error", err)
			}
		}
	})
}

func markFull(ctx context.Context, l kind.Leader, s state) error {
	changed := map[string]bool{} // the new values, by the hash of the password
	for _, one := range s.servers.All {
		if !one.watched() {
			continue
		}
		if info, err := s.info(ctx, one.RedisServer, 1); err == nil && serves(info) && info.Full() != one.Full {
			changed[one.Hash] = info.Full()
		}
	}
	if len(changed) == 0 {
		return nil
	}
	return Key.Change(ctx, l.Store, func(all *List) {
		for i, one := range all.All {
			if full, found := changed[one.Hash]; found {
				all.All[i].Full = full
			}
		}
	})
}

// warnOfFull names the full servers in the status.
func warnOfFull(s kind.State) (out []string) {
	for _, one := range Key.In(s.Values).All {
		if one.watched() && one.Full {
			out = append(out, fmt.Sprintf("Redis server %s is full (over %d%% of %d MiB), and refuses writes that do not fit: "+
				"run `devctl redis update %[1]s --memory %[4]dMiB`, or give a cache the %s allkeys-lru",
				one.Name, redis.FullServerPercent, one.Memory>>20, 2*one.Memory>>20, api.RedisEviction))
		}
	}
	return out
}

// addMemory asks a running server how much of its memory it uses now.
func (s state) addMemory(ctx context.Context, st *api.RedisServerStatus) {
	if st.State != api.ServerRunning {
		return
	}
	if info, err := s.info(ctx, st.RedisServer, 1); err == nil {
		st.Used = info.Used()
		st.Full = info.Full()
	}
}
