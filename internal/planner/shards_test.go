package planner

import (
	"slices"
	"testing"

	"devctl/api"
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
