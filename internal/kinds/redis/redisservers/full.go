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

// watchMemory stores which servers are full or crowded, and their slow commands. It rests while there are no servers.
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

// load is what a server lacks.
type load struct{ full, crowded bool }

func (one server) load() load { return load{full: one.Full, crowded: one.Crowded} }

// measure asks a server for its load. If it does not say, the last one stays.
func (s state) measure(ctx context.Context, one server) load {
	info, err := s.info(ctx, one.RedisServer, 1)
	switch {
	case redis.IsCrowded(err):
		return load{full: one.Full, crowded: true}
	case err != nil || !serves(info):
		return one.load()
	}
	return load{full: info.Full(), crowded: kind.Crowded(int(info.Number("connected_clients")), int(info.Number("maxclients")))}
}

func markFull(ctx context.Context, l kind.Leader, s state) error {
	changed := map[string]load{} // by the hash of the password
	for _, one := range s.servers.All {
		if !one.watched() {
			continue
		}
		if now := s.measure(ctx, one); now != one.load() {
			changed[one.Hash] = now
		}
	}
	if len(changed) == 0 {
		return nil
	}

	return Key.Change(ctx, l.Store, func(all *List) {
		for i, one := range all.All {
			if now, found := changed[one.Hash]; found {
				all.All[i].Full = now.full
				all.All[i].Crowded = now.crowded
			}
		}
	})
}

// shortages returns the conditions of a server that lacks memory or connections. Those of an environment are notes.
func (one server) shortages(killed []kind.Killed, now time.Time) (out api.Conditions) {
	grow := fmt.Sprintf("run `devctl redis update %s --memory %dMiB`", one.Name, 2*one.Memory>>20)
	if one.Full {
		const text = "Redis server %s is full (over %d%% of %d MiB), and refuses writes that do not fit"
		c := api.CodeRedisFull.Of(one.Name, text, one.Name, redis.FullServerPercent, one.Memory>>20)
		out = append(out, c.WithNext("%s, or give a cache the %s allkeys-lru", grow, api.RedisEviction))
	}
	if one.Crowded {
		c := api.CodeRedisConnections.Of(one.Name, "Redis server %s has 90%% or more of its connections in use", one.Name)
		out = append(out, c.WithNext("use smaller pools; CLIENT LIST names the clients in `devctl redis connect %s`", one.Name))
	}
	for _, kills := range killed {
		out = append(out, kills.Condition(api.CodeRedisOutOfMemory, one.Name, grow, now))
	}

	if one.Environment != "" {
		for i := range out {
			out[i].Severity = api.SeverityNote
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
