package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"devctl/api"
)

const (
	engineRuns  = 3
	engineBytes = 128
	engineKeys  = 100_000
)

// engineFigures are the results of one engine.
type engineFigures struct {
	sets, gets, pauses []float64
	keyBytes           float64
}

// engines compares Redis and Valkey, each in a new stack.
func (b *bench) engines() (s section, err error) {
	s = section{
		title: "Redis and Valkey",
		text: fmt.Sprintf("Each engine runs the cluster of a new stack. `devctl redis bench` has %s clients and values of %d bytes.\n"+
			"Rates and times are medians of %d runs. Memory is `used_memory` of the primaries, without buffers, for %d keys of %[2]d bytes.",
			toolClients, engineBytes, engineRuns, engineKeys),
		head: []string{"what", "Redis 7.0", "Valkey 8", "ratio"},
	}
	defer func() { err = errors.Join(err, b.destroy(), b.spec()) }()
	old, err := b.measureEngine(api.EngineRedis)
	if err != nil {
		return s, err
	}
	valkey, err := b.measureEngine(api.EngineValkey)
	if err != nil {
		return s, err
	}
	row := func(what, format string, first, second float64) []string {
		return []string{what, fmt.Sprintf(format, first), fmt.Sprintf(format, second), fmt.Sprintf("%.2f", second/first)}
	}
	s.rows = [][]string{
		row("SET", "%.0f/s", median(old.sets), median(valkey.sets)),
		row("GET", "%.0f/s", median(old.gets), median(valkey.gets)),
		row("memory for a key", "%.0f bytes", old.keyBytes, valkey.keyBytes),
		row("clients are served again after the node of a primary is killed", "%.2f s", median(old.pauses), median(valkey.pauses)),
	}
	return s, nil
}

func (b *bench) measureEngine(engine api.Engine) (f engineFigures, err error) {
	progress("engine %s", engine)
	if err := errors.Join(b.destroy(), b.spec("shards: 3", "shards: 3\n    engine: "+string(engine))); err != nil {
		return f, err
	}
	if err := b.stand(); err != nil {
		return f, err
	}
	a, err := b.access()
	if err != nil {
		return f, err
	}
	for range engineRuns {
		rates, err := b.redisBench(engineBytes)
		if err != nil {
			return f, err
		}
		f.sets, f.gets = append(f.sets, rates[0]), append(f.gets, rates[1])
	}
	if f.keyBytes, err = bytesPerKey(b.ctx, a); err != nil {
		return f, err
	}
	asking, stop := context.WithCancel(b.ctx)
	clients := startClients(asking, a)
	defer clients.wait.Wait()
	defer stop()
	for run := range engineRuns {
		felt, _, err := b.suffer(fault{nodes: primary, cmd: killed}, run, clients)
		if err != nil {
			return f, err
		}
		f.pauses = append(f.pauses, felt.Seconds())
	}
	return f, nil
}

// bytesPerKey fills the cluster, and returns by how much each key has raised its memory.
func bytesPerKey(ctx context.Context, a access) (float64, error) {
	c := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{a.endpoint()}, Username: a.Username, Password: a.Password, ReadTimeout: healTime,
	})
	defer c.Close()
	before, err := dataBytes(ctx, c)
	if err != nil {
		return 0, err
	}
	writes, value := c.Pipeline(), make([]byte, engineBytes)
	for i := range engineKeys {
		writes.Set(ctx, fmt.Sprint("key-", i), value, 0)
	}
	if _, err := writes.Exec(ctx); err != nil {
		return 0, err
	}
	after, err := dataBytes(ctx, c)
	return float64(after-before) / engineKeys, err
}

func dataBytes(ctx context.Context, c *redis.ClusterClient) (int64, error) {
	var sum atomic.Int64
	signs := map[string]int64{"used_memory": 1, "mem_total_replication_buffers": -1, "mem_clients_normal": -1, "mem_aof_buffer": -1}
	err := c.ForEachMaster(ctx, func(ctx context.Context, primary *redis.Client) error {
		info := primary.InfoMap(ctx, "memory")
		for field, sign := range signs {
			bytes, err := strconv.ParseInt(info.Item("Memory", field), 10, 64)
			if err != nil {
				return fmt.Errorf("read %s: %w", field, errors.Join(info.Err(), err))
			}
			sum.Add(sign * bytes)
		}
		return nil
	})
	return sum.Load(), err
}
