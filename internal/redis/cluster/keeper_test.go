package cluster

import (
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/redis"
)

// TestKeeperWaits checks that a member that has just owned slots is not asked to take over.
func TestKeeperWaits(t *testing.T) {
	t.Parallel()
	const id, address = "one", "198.18.0.101:7101"
	run := func(name string, p *picture) *picture {
		o := p.seen[address]
		o.run = name
		p.seen[address] = o
		return p
	}
	drawn := func(slots ...slotRange) *picture {
		self := node{id: id, address: address, self: true, primary: len(slots) > 0, slots: slots}
		other := node{id: "two", address: "198.18.0.102:7102", primary: true, slots: []slotRange{{5461, 10921}}}
		return draw(api.RedisSpec{Shards: 3, NodeTimeoutMS: 2000}, []Member{{Node: "data-1", Address: address, Shard: 1}},
			map[string]observation{address: {self: self, nodes: []node{self, other}}}, nil)
	}
	old, again := run("first", drawn(slotRange{0, 5460})), run("second", drawn())
	order := func(words ...string) []step {
		return []step{{address: address, command: append(redis.Command{"CLUSTER"}, words...)}}
	}
	start := time.Unix(0, 0)
	for _, tt := range []struct {
		name  string
		seen  *picture // at the start
		now   *picture
		steps []step
		after time.Duration
		due   bool
	}{
		{"it has stopped since, its votes are old", old, again, order("FAILOVER"), 4 * time.Second, false},
		{"it has stopped since", old, again, order("FAILOVER"), 6 * time.Second, true},
		{"it has just handed over", drawn(slotRange{0, 5460}), drawn(), order("FAILOVER"), 15 * time.Second, false},
		{"it is still there", drawn(slotRange{0, 5460}), drawn(), order("FAILOVER"), 17 * time.Second, true},
		{"its votes are old", drawn(slotRange{0, 5460}), drawn(), order("FAILOVER", "FORCE"), 4 * time.Second, false},
		{"it needs new votes", drawn(slotRange{0, 5460}), drawn(), order("FAILOVER", "FORCE"), 6 * time.Second, true},
		{"without votes", drawn(slotRange{0, 5460}), drawn(), order("FAILOVER", "TAKEOVER"), 0, true},
		{"another step", drawn(slotRange{0, 5460}), drawn(), order("FORGET", "two"), 0, true},
		{"nobody knows what was before", drawn(), drawn(), order("FAILOVER"), 0, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			var k Keeper
			k.note(tt.seen, start)
			now := start.Add(tt.after)
			k.note(tt.now, now)
			if due := len(k.due(tt.now, tt.steps, now)) > 0; due != tt.due {
				t.Errorf("due is %v, want %v", due, tt.due)
			}
		})
	}
}

// TestKeeperAfterARestart lets a primary return just before its replica is elected.
func TestKeeperAfterARestart(t *testing.T) {
	t.Parallel()
	const address = "198.18.0.101:7101"
	drawn := func(o observation, epoch uint64, slots ...slotRange) *picture {
		o.self = node{id: "one", address: address, self: true, primary: len(slots) > 0, slots: slots, epoch: epoch}
		o.nodes = []node{o.self, {id: "two", address: "198.18.0.102:7102", primary: true, slots: []slotRange{{5461, 10921}}}}
		return draw(api.RedisSpec{Shards: 3, NodeTimeoutMS: 2000}, []Member{{Node: "data-1", Address: address, Shard: 1}},
			map[string]observation{address: o}, nil)
	}
	start, failover := time.Unix(0, 0), []step{{address: address, command: redis.Command{"CLUSTER", "FAILOVER"}}}
	for name, c := range map[string]struct {
		epoch  uint64
		uptime time.Duration
		due    bool
	}{
		"it only had its old claim": {1, time.Second, true},
		"it was elected again":      {2, time.Second, false},
		"it has served since":       {1, time.Minute, false},
	} {
		var k Keeper
		restarted := observation{run: "second", uptime: c.uptime}
		k.note(drawn(observation{run: "first"}, 1, slotRange{0, 5460}), start)
		k.note(drawn(restarted, c.epoch, slotRange{0, 5460}), start.Add(3*time.Second))
		if due := len(k.due(drawn(restarted, c.epoch), failover, start.Add(6*time.Second))) > 0; due != c.due {
			t.Errorf("%s: due is %v, want %v", name, due, c.due)
		}
	}
}

// TestKeeperAsksOnce checks that a replica is not asked again while it may still be taking over from a live primary.
func TestKeeperAsksOnce(t *testing.T) {
	t.Parallel()
	members, seen := three()
	p := draw(api.RedisSpec{Shards: 2, Replicas: 1, NodeTimeoutMS: 2000}, members, seen, nil)
	var k Keeper
	start := time.Unix(0, 0)
	for _, tt := range []struct {
		after time.Duration
		how   redis.Command
		due   bool
	}{
		{0, redis.Command{"CLUSTER", "FAILOVER"}, true},
		{time.Second, redis.Command{"CLUSTER", "FAILOVER"}, false},
		{time.Second, redis.Command{"CLUSTER", "FAILOVER", "FORCE"}, true},
		{4 * time.Second, redis.Command{"CLUSTER", "FAILOVER"}, true},
	} {
		steps := k.due(p, []step{{members[1].Address, tt.how, ""}}, start.Add(tt.after))
		if due := len(steps) > 0; due != tt.due {
			t.Errorf("%v after %v is due: %v, want %v", tt.how, tt.after, due, tt.due)
		}
	}
}

// TestKeeperForgetsAfterAGap has a controller that leads again. The replica may have been cut off in between.
func TestKeeperForgetsAfterAGap(t *testing.T) {
	t.Parallel()
	spec := api.RedisSpec{Shards: 2, Replicas: 1}
	for gap, want := range map[time.Duration]bool{longestLook: true, longestLook + time.Second: false} {
		var k Keeper
		now := time.Now()
		members, seen := three()
		k.recall(draw(spec, members, seen, nil), now)
		delete(seen, members[0].Address)
		if _, known := k.recall(draw(spec, members, seen, nil), now.Add(gap)).behind["b"]; known != want {
			t.Errorf("after %v, the lag is known: %v", gap, known)
		}
	}
}

// TestKeeperBehindAPartition cuts the controller and a replica off from a primary. The other primary still reaches it for a while, so
// it takes writes. Then it fails.
func TestKeeperBehindAPartition(t *testing.T) {
	t.Parallel()
	spec := api.RedisSpec{Shards: 2, Replicas: 1, NodeTimeoutMS: 2000}.Complete()
	for served, want := range map[time.Duration]time.Duration{3 * time.Second: 2 * time.Second, 10 * time.Minute: seconds(spec.MaxWait - 1)} {
		var k Keeper
		members, seen := three()
		now := time.Unix(0, 0)
		look := func() *picture {
			p := draw(spec, members, seen, nil)
			p.past, now = k.recall(p, now), now.Add(time.Second)
			return p
		}
		look()
		delete(seen, members[0].Address)
		for range served/time.Second + 1 {
			look()
		}
		seen[members[2].Address].nodes[0].failing = true
		p := look()
		owner, _ := p.primaryOf(1)
		if next, ok := p.successor(1, owner); !ok || next.wait != want {
			t.Errorf("the primary has served unseen for %v: its replica takes over (%v) in %v, want %v", served, ok, next.wait, want)
		}
	}
}
