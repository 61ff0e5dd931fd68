package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

// growing returns a cluster with keys on three shards, whose fourth shard has no slots yet.
func growing(t *testing.T) *testCluster {
	c := &testCluster{t: t, root: t.TempDir(), servers: map[string]*server{}}
	c.spec = api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000}
	t.Cleanup(func() {
		if t.Failed() {
			c.evidence()
		}
	})
	network := program.Loopback()
	for _, p := range ring(network) {
		c.add(p.node, p.zone, p.address, p.shard)
	}
	c.settle()
	write(t, c.app())
	c.spec.Shards = 4
	c.add("data-4", "a", network+".4", 4)
	c.add("data-2", "b", network+".2", 4)
	c.copied()
	return c
}

// move does once what the nodes and the leader do while the number of shards changes.
func (c *testCluster) move(hold bool) api.RedisStatus {
	if _, err := (Mover{Spec: c.spec, Members: c.members, Admin: adminCreds, Confirm: leads, Hold: hold}).Move(c.t.Context()); err != nil {
		c.t.Log(err)
	}
	status, _ := c.reconcile()
	return status
}

// reshard moves slots until each shard has its share, and the others are empty.
func (c *testCluster) reshard(shards int) {
	c.t.Helper()
	c.spec.Shards = shards
	poll.Until(c.t, "all slots have moved", func() error {
		if st := c.move(false); st.State != "ok" || st.Resharding != nil && !st.Resharding.Emptied {
			return fmt.Errorf("%v: %q", st.Resharding, st.Problems)
		}
		return nil
	})
}

// holds checks the number of all keys, which shows whether a move has left some behind.
func (c *testCluster) holds(want int) {
	c.t.Helper()
	var addresses []string
	for _, s := range c.copied().Shards {
		addresses = append(addresses, s.Primary.Address)
	}
	if got, err := redis.CountKeys(c.t.Context(), addresses, adminCreds); err != nil || got != int64(want) {
		c.t.Errorf("the cluster has %d keys, want %d: %v", got, want, err)
	}
}

// ask sends a command as a client that waits for failovers.
func (c *testCluster) ask(words ...string) (reply string) {
	c.t.Helper()
	poll.Until(c.t, words[0]+" works", func() error {
		ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
		defer cancel()
		got, err := redis.Ask(ctx, c.members[0].Address, appCreds, nil, words...)
		reply = redis.Text(got)
		return err
	})
	return reply
}

func (c *testCluster) expect(want string, words ...string) {
	c.t.Helper()
	if got := c.ask(words...); got != want {
		c.t.Errorf("%.80s: %q, want %q", strings.Join(words, " "), got, want)
	}
}

// TestReshard adds a shard, removes it, and adds it again with the same folders, while a client counts.
func TestReshard(t *testing.T) {
	size.Long(t, "12,000 slots move")
	t.Parallel()
	c := growing(t)
	tag := fmt.Sprintf("{%d}", slotTags()[redis.SlotCount-1]) // moves first
	const library = "#!lua name=own\nredis.register_function('size', function(keys) return redis.call('STRLEN', keys[1]) end)"
	for _, s := range c.copied().Shards[:3] {
		if err := c.servers[s.Primary.Address].as(appCreds).FunctionLoad(t.Context(), library).Err(); err != nil {
			t.Fatal(err)
		}
	}
	const crowd, counters = 1200, 200
	many := []string{"MSET"}
	for i := range crowd {
		many = append(many, fmt.Sprint(tag, "\r\n\x00\xff", i), "x")
	}
	c.ask(many...)
	c.ask("SET", tag, strings.Repeat("x", 3<<20), "EX", "100000")
	c.ask("SET", tag+"expired", "x", "PX", "1")

	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	app, counts := c.app(), make([]int64, counters)
	load.Go(func() {
		for i := 0; backoff.Sleep(ctx, time.Millisecond) == nil || slices.Contains(counts, 0) && !t.Failed(); i = (i + 1) % counters {
			if n, err := app.Incr(t.Context(), fmt.Sprint("counter-", i)).Result(); err == nil && n <= counts[i] {
				t.Errorf("counter %d went from %d to %d", i, counts[i], n)
			} else if err == nil {
				counts[i] = n
			}
		}
	})

	if st := c.move(true); st.Resharding.SlotsLeft != 4096 {
		t.Errorf("on hold: %v", st.Resharding)
	}
	c.reshard(4)
	if st, _ := c.reconcile(); st.Shards[3].Slots != "4096-5460,9557-10921,15018-16383" {
		t.Errorf("the new shard has the slots %s", st.Shards[3].Slots)
	}
	c.expect(fmt.Sprint(3<<20), "FCALL", "size", "1", tag)

	c.reshard(3)
	all := c.members
	c.members = all[:6]
	for _, m := range all[6:] {
		c.servers[m.Address].kill()
	}
	poll.Until(t, "the shard is forgotten", func() error {
		c.reconcile()
		if known := c.ask("CLUSTER", "NODES"); strings.Count(known, "\n") != 6 {
			return fmt.Errorf("known are\n%s", known)
		}
		return nil
	})
	allReadable(t, c.app())

	c.members = all
	for _, m := range all[6:] {
		c.servers[m.Address].start()
	}
	c.reshard(4)
	stop()
	load.Wait()
	allReadable(t, c.app())
	for i, want := range counts {
		if got, err := app.Get(t.Context(), fmt.Sprint("counter-", i)).Int64(); err != nil || got < want {
			t.Errorf("counter %d is %d, want %d: %v", i, got, want, err)
		}
	}
	if ttl := app.TTL(t.Context(), tag).Val(); ttl < time.Hour || ttl > 100001*time.Second {
		t.Errorf("the large key expires in %v", ttl)
	}
	c.holds(keyCount + crowd + 1 + counters)
}

// halfSlot is a batch whose first slot needs several transfers.
type halfSlot struct {
	*testCluster
	migration
	keys []string
}

// begin fills the first slot of the next batch, and opens it.
func (c *testCluster) begin() halfSlot {
	h, s := halfSlot{testCluster: c}, newSession(c.members, adminCreds)
	c.t.Cleanup(func() { s.close(context.Background()) })
	poll.Until(c.t, "a batch can begin", func() error {
		st, _ := c.reconcile()
		seen, silent := observeAll(c.t.Context(), s.admins)
		p := draw(c.spec, c.members, seen, silent)
		next, b := p.nextTask()
		if next != taskBegin {
			return fmt.Errorf("task %d: %q", next, st.Problems)
		}
		_, err := s.login(c.t.Context(), p, c.members)
		h.migration = s.migration(p, b)
		return err
	})
	set := []string{"MSET"}
	for i := range 700 {
		h.keys = append(h.keys, fmt.Sprintf("{%d}%d", slotTags()[h.first], i))
		set = append(set, h.keys[i], "0")
	}
	c.ask(set...)
	c.copied()
	h.must(h.equip, h.setFence, h.open)
	return h
}

func (h halfSlot) must(stages ...stage) {
	h.t.Helper()
	for _, stage := range stages {
		if err := stage(h.t.Context()); err != nil {
			h.t.Fatal(err)
		}
	}
}

func (h halfSlot) sendSome(ctx context.Context) error {
	_, _, err := h.send(ctx, h.first)
	return err
}

// cutOff keeps a primary's writes from its replica, until it restarts.
func (h halfSlot) cutOff(s side) stage {
	return func(ctx context.Context) error {
		if _, err := redis.Once(ctx, s.Address(), adminCreds, redis.Command{"ACL", "SETUSER", api.RedisUserReplication, "off"}); err != nil {
			return err
		}
		return s.run(ctx, redis.Command{"CLIENT", "KILL", "TYPE", "replica"})
	}
}

// fail kills primaries, and waits until their replicas have taken over.
func (h halfSlot) fail(wipe bool, sides ...side) {
	for _, s := range sides {
		h.servers[s.Address()].kill()
	}
	for _, s := range sides {
		if wipe {
			h.servers[s.Address()].wipe()
			h.servers[s.Address()].start()
		}
	}
	poll.Until(h.t, "the replicas take over", func() error {
		st, _ := h.reconcile()
		for _, s := range sides {
			if now, err := h.servers[s.replicas[0].Address()].monitor(); err != nil || now.Role != "primary" || now.State != "ok" {
				return fmt.Errorf("%v: %q", err, st.Problems)
			}
		}
		return nil
	})
}

// finish starts all members, and lets other movers complete the batch.
func (h halfSlot) finish() {
	for _, s := range h.servers {
		if !s.running() {
			s.start()
		}
	}
	poll.Until(h.t, "the batch is closed", func() error {
		st := h.move(true)
		s := newSession(h.members, adminCreds)
		defer s.close(h.t.Context())
		seen, silent := observeAll(h.t.Context(), s.admins)
		if next, b := draw(h.testCluster.spec, h.members, seen, silent).nextTask(); next != taskBegin || b == h.batch {
			return fmt.Errorf("task %d for %s: %q", next, b, st.Problems)
		}
		return nil
	})
}

// TestReshardFaults stops a mover in the middle of a slot, and causes a fault. Each case returns the values that a client has changed.
func TestReshardFaults(t *testing.T) {
	size.Long(t, "a cluster fails over in each case")
	t.Parallel()
	const missing = "<nil>"
	// change writes to two keys that are on the target.
	change := func(h halfSlot) map[string]string {
		var moved []string
		for _, key := range h.servers[h.target.Address()].as(adminCreds).ClusterGetKeysInSlot(t.Context(), h.first, 10).Val() {
			if slices.Contains(h.keys, key) {
				moved = append(moved, key)
			}
		}
		h.expect("1", "INCR", moved[0])
		h.expect("1", "DEL", moved[1])
		h.must(h.target.replicated)
		return map[string]string{moved[0]: "1", moved[1]: missing}
	}
	targetLost := func(h halfSlot) map[string]string {
		h.must(h.sendSome)
		changed := change(h)
		h.must(h.releaseAll, h.cutOff(h.target), h.sendSome)
		if err := h.releaseAll(t.Context()); err == nil {
			h.t.Error("keys were released that the replica does not have")
		}
		h.fail(true, h.target)
		return changed
	}
	c, total := growing(t), keyCount
	for _, tc := range []struct {
		name  string
		fault func(halfSlot) map[string]string
	}{
		{"a target without slots is lost before its replica has the keys", targetLost},
		{"the same with slots", targetLost},
		{"a paused mover continues after another one", func(h halfSlot) map[string]string {
			h.must(h.sendSome)
			changed := change(h)
			h.finish()
			for range 2 { // the second one connects again
				if h.source.run(t.Context(), redis.Command{"PING"}) == nil {
					t.Error("the old mover is not locked out")
				}
			}
			return changed
		}},
		{"the source fails before its replica knows that keys have left", func(h halfSlot) map[string]string {
			h.must(h.cutOff(h.source), h.sendSome)
			changed := change(h)
			h.fail(false, h.source)
			heir := h.servers[h.source.replicas[0].Address()].as(appCreds)
			if err := heir.Incr(t.Context(), h.keys[0]).Err(); !goredis.HasErrorPrefix(err, "NOREPLICAS") {
				t.Errorf("a write before the repair: %v", err)
			}
			poll.Until(t, "the shard takes writes without its old primary", func() error {
				h.move(true)
				return heir.Del(t.Context(), fmt.Sprintf("{%d}", slotTags()[h.first-1])).Err()
			})
			return changed
		}},
		{"the target fails, and returns as a replica", func(h halfSlot) map[string]string {
			h.must(h.sendSome, h.releaseAll)
			changed := change(h)
			h.fail(false, h.target)
			h.move(true)
			return changed
		}},
		{"both primaries are lost", func(h halfSlot) map[string]string {
			h.must(h.sendSome)
			changed := change(h)
			h.fail(true, h.source, h.target)
			return changed
		}},
		{"both primaries restart", func(h halfSlot) map[string]string {
			h.must(h.sendSome)
			changed := change(h)
			h.servers[h.target.Address()].kill()
			h.servers[h.source.Address()].kill()
			return changed
		}},
		{"the target fails when it has taken the slots", func(h halfSlot) map[string]string {
			h.must(h.drain, h.handOff)
			h.fail(false, h.target)
			return nil
		}},
		{"both primaries are full", func(h halfSlot) map[string]string {
			for _, s := range []side{h.source, h.target} {
				h.must(func(ctx context.Context) error { return s.run(ctx, configSet("maxmemory", 1)) })
			}
			if err := h.sendSome(t.Context()); err == nil || !strings.Contains(err.Error(), "Target instance replied with error: OOM") {
				t.Errorf("sending to a full target: %v", err)
			}
			return nil
		}},
	} {
		t.Log("case:", tc.name)
		h := c.begin()
		changed := tc.fault(h)
		h.finish()
		for i, got := range strings.Split(c.ask(append([]string{"MGET"}, h.keys...)...), "\n") {
			if want := cmp.Or(changed[h.keys[i]], "0"); got != want {
				t.Fatalf("%s: %s is %s, want %s", tc.name, h.keys[i], got, want)
			} else if got != missing {
				total++
			}
		}
		c.holds(total)
	}
	allReadable(t, c.app())
}

// TestDeletedKeyStaysDeleted breaks a transfer before its note, and deletes a key that has arrived as soon as the source allows it.
func TestDeletedKeyStaysDeleted(t *testing.T) {
	size.Long(t, "a cluster fails over")
	t.Parallel()
	c, total := growing(t), keyCount
	for _, fails := range []string{"transfer", "source", "target"} {
		t.Log("case:", fails)
		h := c.begin()
		if fails == "source" {
			h.must(h.cutOff(h.source))
		}
		if _, err := redis.Once(t.Context(), h.target.Address(), adminCreds, redis.Command{"ACL", "SETUSER", moverUser, "resetkeys", "~*[^}]"}); err != nil {
			t.Fatal(err)
		}
		if h.sendSome(t.Context()) == nil {
			t.Fatal("the note has arrived")
		}
		h.must(h.target.replicated)
		arrived := h.servers[h.target.Address()].as(adminCreds).ClusterGetKeysInSlot(t.Context(), h.first, 10).Val()
		key := arrived[slices.IndexFunc(arrived, func(key string) bool { return slices.Contains(h.keys, key) })]
		source := h.source.Address()
		switch fails {
		case "source":
			h.fail(false, h.source)
			source = h.source.replicas[0].Address()
		case "target":
			h.fail(false, h.target)
		}
		poll.Until(t, "the key is deleted", func() error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := redis.Ask(ctx, source, appCreds, nil, "DEL", key)
			if err != nil {
				h.move(true)
			}
			return err
		})
		h.finish()
		h.expect("0", "EXISTS", key)
		total += len(h.keys) - 1
		c.holds(total)
	}
}
