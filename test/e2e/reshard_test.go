package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/test/poll"
)

// TestReshard adds a shard with its node, and removes both, while a client writes. The leader is killed when the first slots have moved.
// As on clouds, clients reach the shards through the load balancers.
func TestReshard(t *testing.T) {
	t.Parallel()
	const filled, batch = 200_000, 5000
	s := newStack(t, "e2eshards", "198.18.187.0/24")
	s.lean(t)
	s.editSpec(t, "statsPort: 7020", "statsPort: 7020\n    tls: optional")
	s.must(t, "up", "--yes")
	before, c := s.healthy(t, s.nodeCount(t)), s.client(t, persistent)
	// eachKey sends a command for each key. A missing key is an error of GET.
	eachKey := func(what string, command func(p redis.Pipeliner, key string)) {
		for first := 0; first < filled; first += batch {
			poll.Until(t, what, func() error {
				return errorOf(c.Pipelined(t.Context(), func(p redis.Pipeliner) error {
					for i := range batch {
						command(p, fmt.Sprint("filled-", first+i))
					}
					return nil
				}))
			})
		}
	}
	eachKey("the keys are written", func(p redis.Pipeliner, key string) { p.Set(t.Context(), key, strings.Repeat("x", 100), 0) })
	l := &ledger{c: s.client(t), prefix: "reshard-"}
	writer := startTraffic(t, "the writer", l.set)
	reader := startTraffic(t, "the reader", func(ctx context.Context, i int) error { return c.Get(ctx, fmt.Sprint("filled-", i%filled)).Err() })

	s.editSpec(t, three, four)
	s.editSpec(t, "shards: 3", "shards: 4")
	etcd := s.etcd(t, s.pair(t, "main-1", "controller"))
	moved := func() (slots int) {
		for _, shard := range c.ClusterShards(t.Context()).Val() {
			for _, r := range shard.Slots {
				if slices.Contains(api.RedisShardPorts(4), int(shard.Nodes[0].Port)) {
					slots += int(r.End - r.Start + 1)
				}
			}
		}
		return slots
	}
	up := s.start(t, "up", "--yes", "--verbose") // otherwise only a long wait shows its progress
	up.until("slots move", func() bool { return moved() > 0 })
	var leader api.NodeStatus
	poll.Until(t, "a controller leads", func() error {
		resp, err := etcd.Get(t.Context(), discovery.ElectionKey, clientv3.WithFirstCreate()...)
		if err != nil || len(resp.Kvs) == 0 {
			return errors.Join(errors.New("there is no leader"), err)
		}
		leader = node(t, before, string(resp.Kvs[0].Value))
		return nil
	})
	docker(t, "exec", leader.ID, "systemctl", "kill", "--signal=KILL", "devctl-controller")
	note(t, "the controller of %s was killed after %d of 4096 slots", leader.Name, moved())
	up.end(0, "changing to 4 shards")
	if r := s.status(t).Redis; r.Resharding != nil || moved() != 4096 {
		t.Fatalf("after up: %+v", r)
	}

	s.editSpec(t, four, three)
	s.editSpec(t, "shards: 4", "shards: 3")
	s.editSpec(t, "maxmemory: 64MiB", "maxmemory: 16MiB")
	s.start(t, "preview").end(1, "the Redis data does not fit into 3 shards")
	s.editSpec(t, "maxmemory: 16MiB", "maxmemory: 64MiB")
	s.start(t, "up", "--yes", "--verbose", "--allow-replace", "data-4").end(0, "changing to 3 shards")
	s.healthy(t, s.nodeCount(t))

	writer.more(t, 20)
	writer.stop(t)
	reader.stop(t)
	if slices.Contains(reader.errs, error(redis.Nil)) {
		t.Error("the reader has missed a key")
	}
	l.check(t)
	eachKey("all keys exist", func(p redis.Pipeliner, key string) { p.Get(t.Context(), key) })
}
