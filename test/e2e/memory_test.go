package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
)

// copyFull checks that a full Redis can send a new replica its first copy while clients write all the time. Its machine
// has only the memory that the docs require, and no process on it may be killed.
func copyFull(t *testing.T, s *stack) {
	before := s.healthy(t, s.nodeCount(t))
	shard := before.Redis.Shards[0]
	home := node(t, before, shard.Primary.Node)
	const memory = "520m" // two and a half times maxmemory for each of two members, and 200 MiB for the rest
	docker(t, "update", "--memory", memory, "--memory-swap", memory, home.ID)
	started := s.startedOn(t, api.RoleData)

	c := s.client(t)
	prefix := shardKey(t, c, "full", shard.Primary.Address)
	key := func(i int) string { return fmt.Sprint(prefix, i) }
	count := 0
	for full := false; !full; count++ {
		poll.Until(t, "Redis takes a value or is full", func() error {
			err := c.Set(t.Context(), key(count), fmt.Sprint(count, large), 0).Err()
			if full = err != nil && strings.Contains(err.Error(), "OOM command not allowed"); full {
				return nil
			}
			return err
		})
	}
	note(t, "%d values of 64 KiB are in it", count-1)
	random, begun := rand.New(rand.NewPCG(1, 0)), time.Now()
	writer := startTraffic(t, "the writer", func(ctx context.Context, _ int) error {
		if time.Since(begun) > time.Minute { // the replica gets too little of a busy machine, and starts its copy again and again
			time.Sleep(200 * time.Millisecond)
		}
		for range max(20, pace().Milliseconds()) { // each write makes the copying process keep another old page
			i := random.IntN(count - 1)
			if err := c.Del(ctx, key(i)).Err(); err != nil {
				return err
			}
			if err := c.Set(ctx, key(i), fmt.Sprint(i, large), 0).Err(); err != nil && !strings.Contains(err.Error(), "OOM") {
				return err
			}
		}
		return nil
	})
	remove(t, node(t, before, shard.Replicas[0].Node).ID)
	s.healthy(t, s.nodeCount(t), time.Now())
	writer.more(t, 20)
	writer.stop(t)
	now := s.startedOn(t, api.RoleData)
	for unit, was := range started {
		if strings.HasPrefix(unit, home.Name) && now[unit] != was {
			t.Errorf("%s was %q, is %q", unit, was, now[unit])
		}
	}
}
