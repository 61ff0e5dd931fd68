package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/redis"
)

// replaced is three with a third primary d and another replica e of shard 1. a came back empty, as x, before the others
// noticed.
func replaced() (members []Member, seen map[string]observation) {
	members, seen = three()
	members = append(members,
		Member{Node: "data-3", Address: "198.18.0.103:7103", Shard: 3, Ready: true},
		Member{Node: "data-3", Address: "198.18.0.103:7101", Shard: 1, Ready: true})
	nodes := []node{
		{id: "a", primary: true, epoch: 1, slots: []slotRange{{0, 5460}}},
		{id: "b", address: members[1].Address, primaryID: "a"},
		{id: "c", address: members[2].Address, primary: true, epoch: 2, slots: []slotRange{{5461, 10921}}},
		{id: "d", address: members[3].Address, primary: true, epoch: 3, slots: []slotRange{{10922, 16383}}},
		{id: "e", address: members[4].Address, primaryID: "a"},
	}
	for i, m := range members {
		o := observation{nodes: slices.Clone(nodes), state: "ok", open: true, keys: 5, offset: 100}
		o.nodes[i].self = true
		o.self = o.nodes[i]
		seen[m.Address] = o
	}
	x := node{id: "x", address: members[0].Address, self: true, primary: true}
	seen[x.address] = observation{self: x, nodes: []node{x}, state: "fail"}
	return members, seen
}

func TestFailover(t *testing.T) {
	t.Parallel()
	const slots = "shard 1 (slots 0-5460): "
	change := func(seen map[string]observation, m Member, how func(*observation)) {
		o := seen[m.Address]
		o.nodes = slices.Clone(o.nodes)
		how(&o)
		seen[m.Address] = o
	}
	tests := []struct {
		name    string
		change  func(m []Member, seen map[string]observation)
		problem string
		heir    string // address; empty when no replica may take over
	}{
		{"best offset", func(m []Member, seen map[string]observation) {
			change(seen, m[4], func(o *observation) { o.offset = 101 })
		}, "its primary a was replaced by an empty member; data-3 (198.18.0.103:7101) has its keys and takes over now", "198.18.0.103:7101"},
		{"before gossip noticed", func(m []Member, seen map[string]observation) {
			change(seen, m[2], func(o *observation) { o.nodes[0].address = m[0].Address })
		}, "its primary a was replaced by an empty member; data-2 (198.18.0.102:7101) has its keys and takes over now", "198.18.0.102:7101"},
		{"empty replica and a copy", func(m []Member, seen map[string]observation) {
			change(seen, m[1], func(o *observation) { o.keys, o.offset, o.open = 0, 0, false })
		}, "its primary a was replaced by an empty member; data-3 (198.18.0.103:7101) has its keys and takes over now", "198.18.0.103:7101"},
		{"no copy at all", func(m []Member, seen map[string]observation) {
			for _, i := range []int{1, 4} {
				change(seen, m[i], func(o *observation) { o.keys, o.offset, o.open = 0, 0, false })
			}
		}, "its primary a was replaced by an empty member, and no member has a complete copy: its keys are lost, and its slots are not served until you repair the shard", ""},
		{"no copy answers", func(m []Member, seen map[string]observation) {
			change(seen, m[1], func(o *observation) { o.keys, o.offset, o.open = 0, 0, false })
			delete(seen, m[4].Address)
		}, "its primary a was replaced by an empty member, and no member that responds has a complete copy: bring back data-3 (198.18.0.103:7101)", ""},
		{"a replica is silent", func(m []Member, seen map[string]observation) { delete(seen, m[4].Address) },
			"its primary a was replaced by an empty member; bring back data-3 (198.18.0.103:7101), or data-2 (198.18.0.102:7101) takes over after 3m0s without a primary: others may have a better copy", ""},
		{"its place is silent", func(m []Member, seen map[string]observation) { delete(seen, m[0].Address) },
			"its primary a was replaced by an empty member; bring back data-1 (198.18.0.101:7101), or data-2 (198.18.0.102:7101) takes over after 3m0s without a primary: others may have a better copy", ""},
		{"somebody has another address for it", func(m []Member, seen map[string]observation) {
			change(seen, m[2], func(o *observation) { o.nodes[0].address = "198.18.0.109:7101" })
		}, "its primary 198.18.0.109:7101 is gone; data-2 (198.18.0.102:7101) is about to take over", ""},
		{"replicas do not know its slots", func(m []Member, seen map[string]observation) {
			for _, i := range []int{1, 4} {
				change(seen, m[i], func(o *observation) { o.nodes[0].slots = nil })
			}
		}, "its primary a was replaced by an empty member; data-2 (198.18.0.102:7101) has its keys but does not know its slots: it cannot take over by itself", ""},
		{"no majority answers", func(m []Member, seen map[string]observation) {
			delete(seen, m[2].Address)
			delete(seen, m[3].Address)
		}, "its primary a was replaced by an empty member; data-2 (198.18.0.102:7101) can take over once a majority of the primaries is back (0 of 3 respond)", ""},
		{"the majority was replaced too, and the replica has an old epoch", func(m []Member, seen map[string]observation) {
			for _, i := range []int{2, 3} {
				x := node{id: fmt.Sprint("y", i), address: m[i].Address, self: true, primary: true}
				seen[x.address] = observation{self: x, nodes: []node{x}, state: "fail"}
			}
		}, "its primary a was replaced by an empty member; data-2 (198.18.0.102:7101) can take over once it knows the current epoch", ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			members, seen := replaced()
			tt.change(members, seen)
			silent := map[string]error{}
			for _, m := range members {
				if _, ok := seen[m.Address]; !ok {
					silent[m.Address] = fmt.Errorf("connection refused")
				}
			}
			p := draw(api.RedisSpec{Shards: 3, Replicas: 1, NodeTimeoutMS: 2000}, members, seen, silent)
			p.past.behind = map[string]time.Duration{"b": 0, "e": 0}
			status := p.status()
			if !slices.Contains(status.Problems, slots+tt.problem) || status.State != "fail" {
				t.Errorf("state %s, problems %q\nwant %q", status.State, status.Problems, slots+tt.problem)
			}
			var want []step
			if tt.heir != "" {
				m := members[slices.IndexFunc(members, func(m Member) bool { return m.Address == tt.heir })]
				want = []step{{tt.heir, redis.Command{"CLUSTER", "FAILOVER", "FORCE"},
					fmt.Sprintf("tell %s to take over shard 1, whose primary a was replaced by an empty member", m)}}
			}
			if diff := cmp.Diff(fmt.Sprint(want), fmt.Sprint(p.failover())); diff != "" {
				t.Errorf("failover (-want +got):\n%s", diff)
			}
		})
	}
}

// TestSuccessor checks which replica takes over from a primary if Redis itself elects none, and when. The primary is a
// on data-1. b on data-2 follows it.
func TestSuccessor(t *testing.T) {
	t.Parallel()
	const two, waits = "data-2 (198.18.0.102:7101)", "; bring back data-1 (198.18.0.101:7101), or data-2 (198.18.0.102:7101) takes over after 3m0s without a primary: "
	gone := func(members []Member, seen map[string]observation) {
		delete(seen, members[0].Address)
		for _, m := range members[1:] {
			seen[m.Address].nodes[0].failing = true
		}
	}
	reducedTo := func(keys int64) func([]Member, map[string]observation) {
		return func(members []Member, seen map[string]observation) {
			members[0].Reduced = true
			o := seen[members[0].Address]
			o.open, o.keys = false, keys
			seen[members[0].Address] = o
		}
	}
	const less, byHand = "came back with less data than before", "to use it, run CLUSTER FAILOVER TAKEOVER there"
	for _, tt := range []struct {
		name    string
		change  func(members []Member, seen map[string]observation)
		past    past
		problem string // how the problem ends
		told    string // why b takes over; "" if it does not
	}{
		{"Redis elects it", gone, past{behind: map[string]time.Duration{"b": 0}, missed: map[string]time.Duration{"a": time.Second}},
			"is gone; " + two + " is about to take over", ""},
		{"Redis did not elect it", gone, past{behind: map[string]time.Duration{"b": 0}, missed: map[string]time.Duration{"a": 7 * time.Second}},
			"is gone; " + two + " has its keys and takes over now", "does not answer"},
		{"far behind", gone, past{behind: map[string]time.Duration{"b": 20 * time.Second}, missed: map[string]time.Duration{"a": time.Minute}},
			waits + "its copy is 20s behind", ""},
		{"far behind, for long enough", gone, past{behind: map[string]time.Duration{"b": 20 * time.Second}, missed: map[string]time.Duration{"a": 3 * time.Minute}},
			"takes over now", "does not answer; its copy is 20s behind"},
		{"a new leader does not know", gone, past{missed: map[string]time.Duration{"a": time.Minute}},
			waits + "the age of its copy is unknown", ""},
		{"only the controllers miss it", func(members []Member, seen map[string]observation) { delete(seen, members[0].Address) },
			past{behind: map[string]time.Duration{"b": 0}, missed: map[string]time.Duration{"a": time.Hour}}, "is about to take over", ""},
		{"its first copy is not finished", func(members []Member, seen map[string]observation) {
			gone(members, seen)
			o := seen[members[1].Address]
			o.open = false
			seen[members[1].Address] = o
		}, past{missed: map[string]time.Duration{"a": time.Hour}}, "is gone, and no member that responds has a complete copy: bring back data-1 (198.18.0.101:7101)", ""},
		{"the primary has lost something", reducedTo(5), past{behind: map[string]time.Duration{"b": 0}}, less + "; " + two + " takes over shard 1", less},
		{"the primary has lost keys, and the copy is old", reducedTo(1), past{behind: map[string]time.Duration{"b": time.Hour}}, byHand, ""},
		{"a new leader sees that the primary has lost keys", reducedTo(1), past{}, less + "; " + two + " takes over shard 1", less},
		{"a new leader comes long after the primary has lost keys", func(members []Member, seen map[string]observation) {
			reducedTo(1)(members, seen)
			o := seen[members[0].Address]
			o.uptime = time.Hour
			seen[members[0].Address] = o
		}, past{}, byHand, ""},
		{"a new leader does not see what the primary has lost", reducedTo(5), past{}, byHand, ""},
		{"its node has not looked yet", func(members []Member, seen map[string]observation) {
			o := seen[members[0].Address]
			o.open = false
			seen[members[0].Address] = o
		}, past{behind: map[string]time.Duration{"b": 0}, missed: map[string]time.Duration{"a": time.Hour}}, "devctl does not change it", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			members, seen := three()
			more := node{id: "d", address: "198.18.0.103:7103", primary: true, epoch: 3, slots: []slotRange{{16000, 16383}}}
			members = append(members, Member{Node: "data-3", Address: more.address, Shard: 2, Ready: true})
			for address, o := range seen { // with a third primary, there is a majority
				o.nodes = append(o.nodes, more)
				seen[address] = o
			}
			o := observation{nodes: slices.Clone(seen[members[2].Address].nodes), state: "ok", open: true, keys: 5}
			o.nodes[2].self, o.nodes[3].self = false, true
			o.self = o.nodes[3]
			seen[more.address] = o
			tt.change(members, seen)
			p := draw(api.RedisSpec{Shards: 2, Replicas: 1, NodeTimeoutMS: 2000}, members, seen, map[string]error{members[0].Address: errors.New("timeout")})
			p.past = tt.past
			problems := p.status().Problems
			if !slices.ContainsFunc(problems, func(text string) bool { return strings.HasSuffix(text, tt.problem) }) {
				t.Errorf("problems %q, want one that ends with %q", problems, tt.problem)
			}
			if p.status().Shards[0].Primary.InSync {
				t.Error("the primary counts as a complete copy")
			}
			steps := fmt.Sprint(p.failover())
			want := "[]"
			if tt.told != "" {
				want = fmt.Sprintf("[{198.18.0.102:7101 [CLUSTER FAILOVER FORCE] tell %s to take over shard 1, whose primary data-1 (198.18.0.101:7101) %s}]", two, tt.told)
			}
			if steps != want {
				t.Errorf("steps %s\nwant  %s", steps, want)
			}
		})
	}
}

// TestBalance has two of three primaries on one node. Each has a replica in sync on another node.
func TestBalance(t *testing.T) {
	t.Parallel()
	var members []Member
	for _, p := range ring("198.18.0") {
		members = append(members, Member{
			Node: p.node, Zone: p.zone, Address: fmt.Sprintf("%s:%d", p.address, api.RedisPort(p.shard)), Shard: p.shard, Ready: true,
		})
	}
	draws := func(behind string, primaries ...int) *picture { // by index in members
		var nodes []node
		for i, m := range members {
			n := node{id: fmt.Sprint("n", i), address: m.Address, epoch: uint64(i + 1)}
			for _, at := range primaries {
				if at == i {
					n.primary, n.slots = true, []slotRange{shardRange(m.Shard, 3)}
				} else if members[at].Shard == m.Shard {
					n.primaryID = fmt.Sprint("n", at)
				}
			}
			nodes = append(nodes, n)
		}
		seen := map[string]observation{}
		for i, m := range members {
			o := observation{nodes: slices.Clone(nodes), state: "ok", linkUp: m.Address != behind, open: true, keys: 5}
			o.nodes[i].self = true
			o.self = o.nodes[i]
			seen[m.Address] = o
		}
		return draw(api.RedisSpec{Shards: 3, Replicas: 1}, members, seen, nil)
	}
	// data-1 has members 0 and 1 (shards 1 and 3), data-2 has 2 and 3 (1 and 2), data-3 has 4 and 5 (2 and 3).
	p := draws("", 0, 1, 3)
	want := "[{198.18.0.3:7103 [CLUSTER FAILOVER] tell data-3 (198.18.0.3:7103) to take shard 3 over from data-1 (198.18.0.1:7103), so that no node or zone holds half of the primaries}]"
	if got := fmt.Sprint(p.plan()); got != want {
		t.Errorf("plans %s\nwant %s", got, want)
	}
	problems := []string{"too many primaries are on data-1 or in its zone; data-3 (198.18.0.3:7103) takes over shard 3"}
	if diff := cmp.Diff(problems, p.status().Problems); diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
	// A failover in one shard moves no other one, wherever the primaries were.
	for _, before := range [][]int{{2, 4, 1}, {0, 3, 5}} {
		for shard, replicas := range [][]int{{0, 2}, {3, 4}, {1, 5}} {
			after := slices.Clone(before)
			after[shard] = replicas[0] + replicas[1] - before[shard]
			if _, to, _ := draws("", after...).lopsided(); to != members[before[shard]] {
				t.Errorf("the primaries %v became %v, and %s takes over, want %s", before, after, to, members[before[shard]])
			}
		}
	}
	for name, p := range map[string]*picture{"balanced as formed": draws("", 2, 4, 1), "balanced otherwise": draws("", 0, 3, 5), "not in sync": draws(members[4].Address, 0, 1, 3)} {
		if steps := p.plan(); len(steps) > 0 {
			t.Errorf("%s: plans %v, want nothing", name, steps)
		}
	}
}

// TestRelieve checks that only a replica in sync that can write its log takes over from a primary that cannot.
func TestRelieve(t *testing.T) {
	t.Parallel()
	const why = "No space left on device"
	const stuck = "data-1 (198.18.0.101:7101) cannot write its log: " + why + "; "
	for name, tt := range map[string]struct {
		replica  func(*observation)
		problems []string
		steps    []step
	}{
		"in sync": {func(*observation) {}, []string{stuck + "data-2 (198.18.0.102:7101) takes over shard 1"}, []step{{
			"198.18.0.102:7101", redis.Command{"CLUSTER", "FAILOVER"},
			"tell data-2 (198.18.0.102:7101) to take shard 1 over from data-1 (198.18.0.101:7101), which cannot write its log: " + why,
		}}},
		"behind": {func(o *observation) { o.linkUp = false }, []string{
			stuck + "shard 1 rejects writes: no replica in sync can take over",
			"data-2 (198.18.0.102:7101) is not in sync with data-1 (198.18.0.101:7101) yet",
		}, nil},
		"no room either": {func(o *observation) { o.stuck = why }, []string{
			stuck + "shard 1 rejects writes: no replica in sync can take over",
			"data-2 (198.18.0.102:7101) cannot write its log: " + why,
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			members, seen := three()
			primary, replica := seen[members[0].Address], seen[members[1].Address]
			primary.stuck = why
			tt.replica(&replica)
			seen[members[0].Address], seen[members[1].Address] = primary, replica
			p := draw(api.RedisSpec{Shards: 2, Replicas: 1}, members, seen, nil)
			if diff := cmp.Diff(tt.problems, p.status().Problems); diff != "" {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(tt.steps, p.plan(), cmp.AllowUnexported(step{})); diff != "" {
				t.Errorf("steps (-want +got):\n%s", diff)
			}
		})
	}
}
