package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/size"
)

// TestPrimaryLost kills or removes the node of a primary, or wipes its data, while a client writes to its shard. Writes
// must continue within seconds, and the shard must get its replica back by itself. All members must forget the lost
// one, and no confirmed write may be lost.
func TestPrimaryLost(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2esafe", "198.18.84.0/24")
	s.lean(t)
	s.editSpec(t, three, four)
	s.must(t, "up", "--yes")
	t.Run("a node leaves the spec", func(t *testing.T) { loseWanted(t, s) })
	s.repeat(t, "the primary hangs while its replica is far behind", "internal/redis/cluster has TestOldCopyWaits",
		hangBeforeReplica)

	for i, fault := range []struct {
		name   string
		inject func(id, unit string)
	}{
		{"the node is killed", func(id, _ string) { docker(t, "kill", id) }},
		{"the node is removed", func(id, _ string) { remove(t, id) }},
		{"Redis is killed, wiped, and started again before anybody misses it", func(id, unit string) {
			docker(t, "exec", id, "sh", "-c", fmt.Sprintf("systemctl kill --signal=KILL %s.service && rm -r %s/%[1]s/*", unit, api.DataDir))
		}},
	} {
		t.Run(fault.name, func(t *testing.T) {
			if fault.name == "the node is killed" {
				size.Repeat(t, "TestMainJob kills it too")
			}
			st := s.healthy(t, s.nodeCount(t))
			shard := st.Redis.Shards[i]
			lost := node(t, st, shard.Primary.Node)
			c := s.client(t)
			l := &ledger{c: c, prefix: shardKey(t, c, fmt.Sprint("fault-", i), shard.Primary.Address)}
			w := startTraffic(t, "the writer", l.set)
			w.more(t, 80)

			id := clusterID(t, c, shard.Primary.Address)
			fault.inject(lost.ID, fmt.Sprint("redis-", i+1))
			injected := time.Now()
			w.more(t, 10)
			after := s.healthy(t, s.nodeCount(t), injected)
			if is := node(t, after, lost.Name); is.Zone != lost.Zone || is.Address != lost.Address {
				t.Errorf("%s is in zone %s at %s, was in %s at %s", is.Name, is.Zone, is.Address, lost.Zone, lost.Address)
			}
			poll.Until(t, "nobody remembers who is gone", func() error { return remembered(t, c, after) })
			if back := clusterID(t, c, shard.Primary.Address); (i > 0) == (back == id) {
				t.Errorf("the member at %s is %s, was %s", shard.Primary.Address, back, id)
			}
			w.more(t, 40)
			w.stop(t)
			l.check(t)
			l.c = s.client(t) // a new client
			l.check(t)
		})
	}
	t.Run("a node with two of three primaries is removed", func(t *testing.T) { loseMostPrimaries(t, s) })
	s.cutPower(t)
	t.Run("a Redis that is full gives a first copy", func(t *testing.T) { copyFull(t, s) })
}

// three and four set the number of data nodes: the shipped number, and one more.
const three, four = "count: 3                 # Redis", "count: 4                 # Redis"

// loseWanted removes the fourth data node from the spec. That node has members of two shards.
func loseWanted(t *testing.T, s *stack) {
	before := s.healthy(t, s.nodeCount(t))
	c := s.client(t)
	l := &ledger{c: s.client(t), prefix: "shrunk-"}
	confirmed := startTraffic(t, "the writer that waits for replicas", l.set)
	var clients []*traffic
	for i, shard := range before.Redis.Shards {
		clients = append(clients, startTraffic(t, fmt.Sprint("who writes and reads in shard ", i+1),
			settingAndGetting(s.client(t), shardKey(t, c, "shrinking", shard.Primary.Address))))
	}
	s.editSpec(t, four, three)
	for count, want := range map[string]string{
		three:                              "this would delete resources that cannot be restored, nothing was changed:\n  data-4 is deleted",
		"count: 1                 # Redis": "devctl:nodes.data.count",
	} {
		s.editSpec(t, three, count)
		if r := s.run(t, "up", "--yes"); r.code == 0 || !strings.Contains(r.stderr, want) {
			t.Errorf("up with %s: exit %d, want %q:\n%s", count, r.code, want, r.stderr)
		}
		s.editSpec(t, count, three)
	}
	sameMachines(t, before, s.complete(t))

	up := s.must(t, "up", "--yes", "--allow-replace", "data-4")
	if want := "Moved the Redis data of data-4 to other nodes"; !strings.Contains(up.stderr, want) {
		t.Errorf("up does not say %q:\n%s", want, up.stderr)
	}
	after := s.healthy(t, s.nodeCount(t))
	poll.Until(t, "nobody remembers who is gone", func() error { return remembered(t, c, after) })
	for _, w := range clients {
		w.stop(t)
	}
	confirmed.end()
	l.check(t)
}

// hangBeforeReplica disconnects a shard's replica for 20 s. Soon after, it pauses the primary's machine for 5 s. The
// replica must not take over, because only the primary has the writes of that time.
func hangBeforeReplica(t *testing.T, s *stack) {
	before := s.healthy(t, s.nodeCount(t))
	shard := before.Redis.Shards[0]
	primary, replica := node(t, before, shard.Primary.Node), node(t, before, shard.Replicas[0].Node)
	c := s.client(t)
	prefix := shardKey(t, c, "behind", shard.Primary.Address)
	var written []int
	w := startTraffic(t, "the writer", func(ctx context.Context, i int) error {
		err := c.Set(ctx, fmt.Sprint(prefix, i), i, 0).Err()
		if err == nil {
			written = append(written, i)
		}
		return err
	})
	plug := unplug(t, replica)
	time.Sleep(20 * time.Second) // the fault
	w.end()                      // on a busy machine, the replica may catch up in time, and then take over without later writes
	plug()
	time.Sleep(2 * time.Second) // too short for the replica to hear from its primary again
	pause(t, primary.ID)
	time.Sleep(5 * time.Second) // long enough to be missed by every other node
	docker(t, "unpause", primary.ID)
	returned := time.Now()
	set(t, c, prefix+"later", "")
	s.healthy(t, s.nodeCount(t), returned)
	l := ledger{c: c, prefix: prefix, confirmed: written}
	l.check(t)
}

// clusterID returns the cluster ID of the member at an address.
func clusterID(t *testing.T, c *redis.ClusterClient, address string) string {
	t.Helper()
	for line := range strings.Lines(clusterNodes(t, c, address)) {
		if strings.Contains(line, "myself") {
			return strings.Fields(line)[0]
		}
	}
	t.Fatalf("%s does not know itself", address)
	return ""
}

// clusterNodes returns the CLUSTER NODES output of the member at an address.
func clusterNodes(t *testing.T, c *redis.ClusterClient, address string) (known string) {
	t.Helper()
	member := redis.NewClient(&redis.Options{Addr: address, Username: c.Options().Username, Password: c.Options().Password})
	defer member.Close()
	poll.Until(t, "CLUSTER NODES of "+address, func() (err error) {
		known, err = member.ClusterNodes(t.Context()).Result()
		return err
	})
	return known
}

// remembered returns an error unless every member of the Redis Cluster knows exactly the current members.
func remembered(t *testing.T, c *redis.ClusterClient, st api.Status) error {
	t.Helper()
	var members []string
	for _, shard := range st.Redis.Shards {
		for _, m := range append(slices.Clone(shard.Replicas), shard.Primary) {
			members = append(members, m.Address)
		}
	}
	for _, address := range members {
		known := clusterNodes(t, c, address)
		for line := range strings.Lines(known) {
			fields := strings.Fields(line)
			at, _, _ := strings.Cut(fields[1], "@")
			if !slices.Contains(members, at) || strings.Contains(flags(fields[2]), "fail") || strings.Contains(fields[2], "noaddr") {
				return fmt.Errorf("%s knows %s", address, line)
			}
		}
		if n := strings.Count(known, "\n"); n != len(members) {
			return fmt.Errorf("%s knows %d members, want %d:\n%s", address, n, len(members), known)
		}
	}
	return nil
}
