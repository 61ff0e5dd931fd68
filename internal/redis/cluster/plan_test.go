package cluster

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/size"
)

// TestPlanInAnyOrder runs plans between random crashes, lost disks, late gossip and lost commands. The model fails the
// test at any step that could lose data. In the end, everything that is not lost for good must be complete.
func TestPlanInAnyOrder(t *testing.T) {
	size.Long(t, "it models 200 clusters")
	t.Parallel()
	whole := 0
	for seed := range uint64(200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWorld(t, seed)
			for range 300 {
				switch n := w.rand.IntN(100); {
				case n < 3+int(seed%5):
					w.fault()
				case n < 70:
					w.gossip(w.nodes[w.address()], w.nodes[w.address()])
				case n < 75:
					w.elect(w.nodes[w.address()])
				case n < 80:
					w.nodes[w.address()].save()
				case n < 88:
					w.nodes[w.address()].monitor()
				default:
					w.patient = w.rand.IntN(20) == 0
					for _, s := range w.picture().plan() {
						if w.rand.IntN(10) > 0 { // otherwise the command is lost
							w.do(s)
						}
					}
				}
			}
			for range 20 {
				w.calm()
				for _, s := range w.picture().plan() {
					w.do(s)
				}
			}
			w.calm()
			p := w.picture()
			if steps := p.plan(); len(steps) > 0 {
				t.Errorf("never done: still plans %v", steps)
			}
			status := p.status()
			if w.checkEnd(p, status); status.State == "ok" {
				whole++
			}
			if t.Failed() {
				t.Logf("%+v\n%+v", status, p.seen)
			}
		})
	}
	if whole < 50 {
		t.Errorf("only %d worlds ended whole: the faults are too many to say anything", whole)
	}
}

// checkEnd compares the status with the model when nothing happens any longer.
func (w *world) checkEnd(p *picture, status api.RedisStatus) {
	w.t.Helper()
	lost := 0
	for shard := 1; shard <= w.spec.Shards; shard++ {
		owner, ok := p.primaryOf(shard)
		if !ok || w.byID(owner.id) == nil {
			lost++
			if copies := p.copies(owner.id); ok && len(copies) > 0 {
				w.t.Errorf("shard %d stays down although %s has a complete copy", shard, copies[0])
			}
		}
	}
	switch {
	case lost == 0:
		if status.State != "ok" || len(status.Problems) > 0 || status.Replicas != len(w.members)-w.spec.Shards {
			w.t.Errorf("nothing is lost, but the state is %s with %d replicas: %s", status.State, status.Replicas, strings.Join(status.Problems, "; "))
		}
	case status.State == "ok":
		w.t.Errorf("%d shards are lost, but the state is ok", lost)
	case len(status.Problems) == 0:
		w.t.Errorf("%d shards are lost, and no problem is reported", lost)
	case regexp.MustCompile("(is told|is about) to take over").MatchString(strings.Join(status.Problems, "; ")):
		w.t.Errorf("a replica that could take over does not: %s", strings.Join(status.Problems, "; "))
	}
}

func TestPlanIgnoresOrder(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 7)
	for range 20 {
		w.calm()
		first := w.picture().plan()
		for range 5 {
			if diff := cmp.Diff(fmt.Sprint(first), fmt.Sprint(w.picture().plan())); diff != "" {
				t.Fatalf("the same observations in another order make another plan:\n%s", diff)
			}
		}
		for _, s := range first {
			w.do(s)
		}
	}
}

func TestFirstPrimaries(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name    string
		members []Member
		perZone int // most primaries in a zone
		perNode int
	}{
		{"chain", []Member{
			{Node: "1", Zone: "a", Shard: 1}, {Node: "2", Zone: "b", Shard: 1},
			{Node: "1", Zone: "a", Shard: 2}, {Node: "3", Zone: "c", Shard: 2},
			{Node: "1", Zone: "a", Shard: 3}, {Node: "2", Zone: "b", Shard: 3},
		}, 1, 1},
		{"zone before node", []Member{
			{Node: "1", Zone: "a", Shard: 1}, {Node: "2", Zone: "b", Shard: 1},
			{Node: "4", Zone: "a", Shard: 2}, {Node: "5", Zone: "b", Shard: 2},
			{Node: "4", Zone: "a", Shard: 3}, {Node: "3", Zone: "c", Shard: 3},
		}, 1, 1},
		{"two in a zone, on two nodes", []Member{
			{Node: "1", Zone: "a", Shard: 1}, {Node: "2", Zone: "b", Shard: 1},
			{Node: "1", Zone: "a", Shard: 2}, {Node: "2", Zone: "b", Shard: 2},
			{Node: "3", Zone: "a", Shard: 3}, {Node: "4", Zone: "b", Shard: 3},
		}, 2, 1},
		{"one zone, one node", []Member{
			{Node: "1", Zone: "a", Shard: 1}, {Node: "1", Zone: "a", Shard: 2}, {Node: "1", Zone: "a", Shard: 3},
		}, 3, 3},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			zones, nodes, chosen := map[string]int{}, map[string]int{}, firstPrimaries(tt.members)
			for shard, m := range chosen {
				if m.Shard != shard {
					t.Errorf("shard %d got %+v", shard, m)
				}
				zones[m.Zone]++
				nodes[m.Node]++
			}
			if len(chosen) != 3 || most(zones) != tt.perZone || most(nodes) != tt.perNode {
				t.Errorf("chose %v: %d in a zone and %d on a node, want %d and %d", chosen, most(zones), most(nodes), tt.perZone, tt.perNode)
			}
		})
	}
}

func TestShardRangesCoverAllSlots(t *testing.T) {
	t.Parallel()
	for shards := 1; shards <= 100; shards++ {
		next := 0
		for shard := 1; shard <= shards; shard++ {
			r := shardRange(shard, shards)
			if r.first != next || countSlots([]slotRange{r}) < redis.SlotCount/shards {
				t.Fatalf("%d of %d shards has %s, want it to start at %d", shard, shards, r, next)
			}
			next = r.last + 1
		}
		if next != redis.SlotCount {
			t.Fatalf("%d shards cover %d slots", shards, next)
		}
	}
}

// three returns one shard's primary a, its replica b, and a primary c of another shard.
func three() (members []Member, seen map[string]observation) {
	members = []Member{
		{Node: "data-1", Address: "198.18.0.101:7101", Shard: 1, Ready: true},
		{Node: "data-2", Address: "198.18.0.102:7101", Shard: 1, Ready: true},
		{Node: "data-2", Address: "198.18.0.102:7102", Shard: 2, Ready: true},
	}
	nodes := []node{
		{id: "a", address: members[0].Address, primary: true, epoch: 1, slots: []slotRange{{0, 8191}}},
		{id: "b", address: members[1].Address, primaryID: "a"},
		{id: "c", address: members[2].Address, primary: true, epoch: 2, slots: []slotRange{{8192, 16383}}},
	}
	seen = map[string]observation{}
	for i, m := range members {
		o := observation{nodes: slices.Clone(nodes), state: "ok", linkUp: true, open: true, keys: 5}
		o.nodes[i].self = true
		o.self = o.nodes[i]
		seen[m.Address] = o
	}
	return members, seen
}

func TestStatus(t *testing.T) {
	t.Parallel()
	spec := api.RedisSpec{Shards: 2, Replicas: 1}
	refused := fmt.Errorf("connection refused")
	tests := []struct {
		name     string
		change   func(members []Member, seen map[string]observation) []Member
		state    string
		problems []string
	}{
		{"whole", func(m []Member, _ map[string]observation) []Member { return m }, "ok", nil},
		{"nobody", func([]Member, map[string]observation) []Member { return nil }, "none", nil},
		{"replica behind", func(m []Member, seen map[string]observation) []Member {
			o := seen[m[1].Address]
			o.linkUp = false
			seen[m[1].Address] = o
			return m
		}, "ok", []string{"data-2 (198.18.0.102:7101) is not in sync with data-1 (198.18.0.101:7101) yet"}},
		{"replica gone", func(m []Member, seen map[string]observation) []Member {
			delete(seen, m[1].Address)
			return m
		}, "ok", []string{"data-2 (198.18.0.102:7101) does not respond: connection refused"}},
		{"no majority", func(m []Member, seen map[string]observation) []Member {
			delete(seen, m[0].Address)
			return m
		}, "fail", []string{
			"data-1 (198.18.0.101:7101) does not respond: connection refused",
			"shard 1 (slots 0-8191): its primary data-1 (198.18.0.101:7101) is gone; data-2 (198.18.0.102:7101) can take over once a majority of the primaries is back (1 of 2 respond)",
		}},
		{"no copy", func(m []Member, seen map[string]observation) []Member {
			delete(seen, m[2].Address)
			return m
		}, "fail", []string{
			"data-2 (198.18.0.102:7102) does not respond: connection refused",
			"shard 2 (slots 8192-16383): its primary data-2 (198.18.0.102:7102) is gone, and no member that responds has a complete copy: bring back data-2 (198.18.0.102:7102)",
		}},
		{"starting", func(m []Member, seen map[string]observation) []Member {
			o := seen[m[0].Address]
			o.state = "fail"
			seen[m[0].Address] = o
			return m
		}, "forming", nil},
		{"two clusters", func(m []Member, seen map[string]observation) []Member {
			o := seen[m[0].Address]
			o.nodes = o.nodes[:2]
			seen[m[0].Address] = o
			o = seen[m[2].Address]
			o.nodes = o.nodes[2:]
			seen[m[2].Address] = o
			return m
		}, "fail", []string{
			"data-1 (198.18.0.101:7101) and data-2 (198.18.0.102:7102) own slots but belong to different clusters; nothing is changed",
			"data-2 (198.18.0.102:7101) is not in sync with data-1 (198.18.0.101:7101) yet",
		}},
		{"keys of its own", func(m []Member, seen map[string]observation) []Member {
			self := node{id: "x", self: true, primary: true}
			seen[m[1].Address] = observation{self: self, nodes: []node{self}, state: "fail", keys: 3}
			return m
		}, "ok", []string{"data-2 (198.18.0.102:7101) has 3 keys but is not in the cluster; devctl does not change it"}},
		{"empty primary", func(m []Member, seen map[string]observation) []Member {
			o := seen[m[0].Address]
			o.keys = 0
			seen[m[0].Address] = o
			o = seen[m[1].Address]
			o.self.primaryID = "gone"
			o.nodes[1] = o.self
			seen[m[1].Address] = o
			return m
		}, "ok", []string{"data-2 (198.18.0.102:7101) has 5 keys, but its primary data-1 (198.18.0.101:7101) has none; nothing is changed"}},
		{"a surplus shard without slots", func(m []Member, seen map[string]observation) []Member {
			self := node{id: "x", address: "198.18.0.101:7103", self: true, primary: true}
			o := observation{self: self, nodes: append(slices.Clone(seen[m[2].Address].nodes), self), state: "ok"}
			o.nodes[2].self = false
			seen[self.address] = o
			return append(m, Member{Node: "data-1", Address: self.address, Shard: 3, Ready: true})
		}, "ok", nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			members, seen := three()
			members = tt.change(members, seen)
			silent := map[string]error{}
			for _, m := range members {
				if _, ok := seen[m.Address]; !ok {
					silent[m.Address] = refused
				}
			}
			p := draw(spec, members, seen, silent)
			status := p.status()
			if diff := cmp.Diff(tt.problems, status.Problems); diff != "" || status.State != tt.state {
				t.Errorf("state %s, want %s, problems (-want +got):\n%s", status.State, tt.state, diff)
			}
			if steps := p.plan(); len(steps) > 0 {
				t.Errorf("plans %v, want nothing", steps)
			}
		})
	}
}

// TestPlanLargest forms the largest possible cluster. No pass may have more meetings than Redis can handle.
func TestPlanLargest(t *testing.T) {
	size.Long(t, "it models 192 members")
	t.Parallel()
	w := worldOf(t, rand.New(rand.NewPCG(1, 0)), api.RedisSpec{Shards: api.MaxShards, Replicas: api.MaxMembers/api.MaxShards - 1}, api.MaxShards)
	for pass := 1; ; pass++ {
		p := w.picture()
		steps := p.plan()
		met := 0
		for _, s := range steps {
			if s.kind() == "CLUSTER MEET" {
				met++
			}
			w.do(s)
		}
		if met > meetings {
			t.Errorf("pass %d: %d meetings", pass, met)
		}
		if status := p.status(); len(steps) == 0 && status.State == "ok" && status.Replicas == api.MaxMembers-api.MaxShards && len(status.Problems) == 0 {
			return
		} else if pass == 20 {
			t.Fatalf("after pass %d: state %s, %d replicas in sync, problems %q", pass, status.State, status.Replicas, status.Problems)
		}
		for i, a := range w.members {
			w.nodes[a.Address].serves = w.nodes[a.Address].self.primary
			for _, b := range w.members[i+1:] {
				w.gossip(w.nodes[a.Address], w.nodes[b.Address])
			}
		}
	}
}

// TestHalfAMeeting checks that a cluster still forms if one member knows all others, but nobody knows it. This happens if
// its machine hangs while the members meet.
func TestHalfAMeeting(t *testing.T) {
	t.Parallel()
	members := make([]Member, 3)
	nodes := make([]node, 3)
	for i := range members {
		address := fmt.Sprintf("198.18.0.10%d:7101", i+1)
		members[i] = Member{Node: fmt.Sprintf("data-%d", i+1), Address: address, Shard: i + 1, Ready: true}
		nodes[i] = node{id: fmt.Sprint(i + 1), address: address, primary: true, epoch: uint64(i + 1)}
	}
	seen := map[string]observation{}
	for i, m := range members {
		known := slices.Clone(nodes)
		known[i].self = true
		o := observation{self: known[i], nodes: known, state: "fail"}
		if i > 0 {
			o.nodes = known[1:]
		}
		seen[m.Address] = o
	}
	var got []string
	for _, s := range draw(api.RedisSpec{Shards: 3}, members, seen, nil).plan() {
		got = append(got, s.address+" "+strings.Join(s.command, " "))
	}
	want := []string{
		"198.18.0.102:7101 CLUSTER MEET 198.18.0.101 7101", "198.18.0.103:7101 CLUSTER MEET 198.18.0.101 7101",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("steps (-want +got):\n%s", diff)
	}
}

// TestForgetWithoutAgreement has a removed member that stopped when only some had noticed its new ID.
func TestForgetWithoutAgreement(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]int{"master,fail?": 2, "master": 0} {
		var members []Member
		seen := map[string]observation{}
		for i, view := range []string{":0@0 master,noaddr", "198.18.0.104:7104@17104 " + flags} {
			nodes, err := parseNodes(fmt.Sprintf("%d 198.18.0.10%[1]d:7101@17101 myself,master - 0 0 1 connected %[1]d\ngone %s - 0 0 2 disconnected\n", i, view))
			if err != nil {
				t.Fatal(err)
			}
			members = append(members, Member{Address: nodes[0].address, Shard: i + 1, Ready: true})
			seen[nodes[0].address] = observation{self: nodes[0], nodes: nodes}
		}
		if got := draw(api.RedisSpec{Shards: 2}, members, seen, nil).forget(); len(got) != want {
			t.Errorf("%s: got %v, want %d steps", flags, got, want)
		}
	}
}

// TestRestartWhileJoining has a member that the cluster knows, but that knows nobody. Redis ignores the pings of strangers, so it
// would stay alone for ever.
func TestRestartWhileJoining(t *testing.T) {
	t.Parallel()
	owner := node{id: "1", address: "198.18.0.101:7101", primary: true, epoch: 1, slots: []slotRange{{0, redis.SlotCount - 1}}}
	blank := node{id: "2", address: "198.18.0.102:7101", primary: true}
	members := []Member{{Node: "data-1", Address: owner.address, Shard: 1, Ready: true}, {Node: "data-2", Address: blank.address, Shard: 1, Ready: true}}
	for name, c := range map[string]struct {
		knows []node
		want  []string
	}{
		"forgotten": {[]node{blank}, []string{"198.18.0.102:7101 CLUSTER MEET 198.18.0.101 7101"}},
		"under way": {[]node{blank, {id: "3", address: owner.address, handshake: true}}, nil},
	} {
		seen := map[string]observation{
			owner.address: {self: owner, nodes: []node{owner, blank}},
			blank.address: {self: blank, nodes: c.knows},
		}
		var got []string
		for _, s := range draw(api.RedisSpec{Shards: 1, Replicas: 1}, members, seen, nil).join() {
			got = append(got, s.address+" "+strings.Join(s.command, " "))
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
