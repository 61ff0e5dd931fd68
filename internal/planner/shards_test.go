package planner

import (
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/lists"
)

// TestSurplusShard checks that a shard keeps all its members and its port until it is empty, even if a member is down.
func TestSurplusShard(t *testing.T) {
	t.Parallel()
	before, after := deployment(2, 4, 4, 1), deployment(2, 4, 3, 1)
	before.Balancer.Shards, after.Balancer.Shards = 4, 3
	current := apply(nil, Assignments(before, nil))
	now := healthy(current)
	set(now, "data-4", "redis-4.service", "failed", "")
	if due := Next(Assignments(after, current), current, now); len(due) > 0 {
		t.Errorf("with keys: %q", short(due))
	}
	now.Lagging, now.Emptied = []string{api.ServiceRedis}, []string{api.ServiceRedis}
	due := Next(Assignments(after, current), current, now)
	if current = apply(current, due); len(due) != 2 || api.AssignedShards(current) != 3 {
		t.Errorf("without keys: %q", short(due))
	}
	if ops := Assignments(after, current); !slices.ContainsFunc(ops, func(op Operation) bool { return op.Assignment.Unit == "haproxy.service" }) {
		t.Errorf("its port stays: %q", short(ops))
	}
}

// TestAllRedisMembersCloseAtOnce closes a stack while the members wait for their turns to get more memory.
func TestAllRedisMembersCloseAtOnce(t *testing.T) {
	t.Parallel()
	d := deployment(2, 3, 3, 1)
	d.Servers = []api.RedisServer{{Name: "cache", Memory: 64 << 20, Replicas: 2, Port: 7100}}
	open := apply(nil, Assignments(d, nil))
	for i := range open {
		open[i].Summaries = true // as in etcd
	}
	isMember := func(a api.Assignment) bool { return a.Shard > 0 || api.IsRedisServer(a.Service) && a.Instance != nil }
	next := func(d api.Target, current []api.Assignment) []Operation {
		now := healthy(current)
		now.Lagging = []string{api.ServiceRedis}
		return lists.Filter(Next(Assignments(d, current), current, now), func(op Operation) bool { return isMember(op.Assignment) })
	}

	closed := d
	closed.Closed = []api.DropSubject{api.WholeStack}
	closed.Redis.MaxMemory *= 2
	due := next(closed, open)
	if len(due) != lists.Count(open, isMember) {
		t.Fatalf("only these close: %q", short(due))
	}

	current := apply(open, due)
	current = apply(current, next(d, current))
	if left := Assignments(d, current); len(left) > 0 {
		t.Errorf("after the members have opened, these differ: %q", short(left))
	}

	closed.Closed = []api.DropSubject{api.DropCluster.Named("")}
	closed.Redis.Shards++
	if got := Obstacles(closed, open); len(got) != 1 || !strings.Contains(got[0], "cannot change during the restore") {
		t.Errorf("a resharding during a restore gets %q", got)
	}
}
