package cluster

import (
	"fmt"
	"slices"
	"testing"

	"devctl/api"
)

// agreeing returns primaries without replicas that all know the same. layout has the slots of each shard.
func agreeing(layout ...[]slotRange) (members []Member, seen map[string]observation) {
	var nodes []node
	for i, slots := range layout {
		m := Member{Node: fmt.Sprint("data-", i+1), Address: fmt.Sprintf("198.18.0.%d:%d", 101+i, api.RedisPort(i+1)), Shard: i + 1, Ready: true}
		members, nodes = append(members, m), append(nodes, node{id: fmt.Sprint(i + 1), address: m.Address, primary: true, epoch: uint64(i + 1), slots: slots})
	}
	seen = map[string]observation{}
	for i, m := range members {
		o := observation{nodes: slices.Clone(nodes), state: "ok", open: true}
		o.nodes[i].self = true
		o.self = o.nodes[i]
		seen[m.Address] = o
	}
	return members, seen
}

// TestBatches follows the plan through several changes. Only the slots that it has announced may move.
func TestBatches(t *testing.T) {
	t.Parallel()
	layout := [][]slotRange{{shardRange(1, 3)}, {shardRange(2, 3)}, {shardRange(3, 3)}}
	for _, shards := range []int{4, 9, 5, 3} {
		layout = append(layout, make([][]slotRange, max(0, shards-len(layout)))...)
		look := func() *picture {
			members, seen := agreeing(layout...)
			return draw(api.RedisSpec{Shards: shards}, members, seen, nil)
		}
		left := look().resharding().SlotsLeft
		for next, b := look().nextTask(); next == taskBegin; next, b = look().nextTask() {
			if again, ok := fencedBatch(b.fence(), b.from); !ok || again != b {
				t.Fatalf("the fence of %s stands for %s", b, again)
			}
			owned := owners([]node{{id: "from", slots: layout[b.from-1]}, {id: "to", epoch: 1, slots: append(layout[b.to-1], b.slotRange)}})
			layout[b.from-1], layout[b.to-1], left = owned["from"], owned["to"], left-len(b.all())
		}
		for i, slots := range layout {
			if got := countSlots(slots); got != Quota(i+1, shards) || left != 0 {
				t.Fatalf("shard %d of %d has %d slots, and %d are left", i+1, shards, got, left)
			}
		}
		layout = layout[:shards]
	}
}

func TestNextTask(t *testing.T) {
	t.Parallel()
	empty, last := [][]slotRange{{{0, 8191}}, {{8192, 16383}}, nil}, [][]slotRange{{{0, 8191}}, {{8192, 16382}}, {{16383, 16383}}}
	leaves := func(o *observation) { o.self.marks = []mark{{16383, true, "2"}} }
	for name, tc := range map[string]struct {
		layout  [][]slotRange
		shard   int
		change  func(*observation) // nil: it is silent
		want    task
		emptied bool
	}{
		"one slot is left":         {last, 3, func(*observation) {}, taskBegin, false},
		"the target is full":       {last, 2, func(o *observation) { o.used = 96 }, taskWait, false},
		"the source has lost data": {last, 3, func(o *observation) { o.open = false }, taskWait, false},
		"another shard is silent":  {last, 1, nil, taskWait, false},
		"the slot is moving":       {last, 3, leaves, taskResume, false},
		"the slot has moved":       {empty, 3, leaves, taskClose, false},
		"a key is left":            {empty, 3, func(o *observation) { o.keys = 1 }, taskWait, false},
		"it may have keys":         {empty, 3, nil, taskWait, false},
		"it is empty":              {empty, 3, func(*observation) {}, taskDismiss, false},
		"it has left":              {empty, 3, func(o *observation) { o.nodes = o.nodes[2:] }, taskWait, true},
		"it was wiped too early": {last, 3, func(o *observation) {
			o.self = node{id: "new", self: true, primary: true}
			o.nodes = []node{o.self}
		}, taskWait, false},
	} {
		members, seen := agreeing(tc.layout...)
		address := members[tc.shard-1].Address
		o := seen[address]
		if delete(seen, address); tc.change != nil {
			tc.change(&o)
			seen[address] = o
		}
		p := draw(api.RedisSpec{Shards: 2, MaxMemory: 100}, members, seen, nil)
		if got, _ := p.nextTask(); got != tc.want || p.resharding().Emptied != tc.emptied {
			t.Errorf("%s: task %d, want %d; status %#v", name, got, tc.want, p.resharding())
		}
	}
}

// TestMissedMove has a member that was away while shard 1 got slots from shard 2, whose epoch is higher by now.
func TestMissedMove(t *testing.T) {
	t.Parallel()
	members, seen := agreeing([]slotRange{shardRange(1, 3)}, []slotRange{shardRange(2, 3)}, []slotRange{shardRange(3, 3)})
	view := seen[members[2].Address].nodes
	view[0].slots, view[1].slots = []slotRange{{0, 99}}, []slotRange{{100, 10921}}
	p := draw(api.RedisSpec{Shards: 3}, members, seen, nil)
	if first := p.plan()[0]; p.resharding() != nil || first.address != members[0].Address || first.kind() != "CLUSTER BUMPEPOCH" {
		t.Errorf("first step %v, status %v", first, p.resharding())
	}
}

// TestUnknownShard is a cluster after etcd was restored from a time with fewer shards.
func TestUnknownShard(t *testing.T) {
	t.Parallel()
	members, seen := agreeing([]slotRange{shardRange(1, 3)}, []slotRange{shardRange(2, 3)}, []slotRange{shardRange(3, 3)})
	delete(seen, members[2].Address)
	want := []string{"slots 10922-16383 belong to 198.18.0.103:7103, which is not the primary of any of the 2 shards"}
	if st := draw(api.RedisSpec{Shards: 2}, members[:2], seen, nil).status(); st.State != "fail" || !slices.Equal(st.Problems, want) {
		t.Errorf("state %s, problems %q", st.State, st.Problems)
	}
}
