package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
)

// world is a model of Redis Cluster. Knowledge spreads only by gossip, and members crash, come back and lose their
// disks. The model carries out the steps of a plan as Redis would. A step that could lose data is an error of the plan.
type world struct {
	t       *testing.T
	rand    *rand.Rand
	spec    api.RedisSpec
	members []Member
	nodes   map[string]*modelNode // by address
	ids     int
	epoch   uint64
	held    map[string]int64 // by ID: how many keys a member had when it stopped
	patient bool             // the controllers have waited long enough
}

type modelNode struct {
	alive   bool
	address string
	self    node
	view    map[string]node // others, by ID
	keys    int64
	open    bool   // it has a complete copy, and serves copies
	serves  bool   // of a primary: it has run long enough to accept writes
	source  string // of a replica: the address that it copies from, even if another member has it now
	full    bool   // its disk is full, so it cannot write its log
	copied  bool   // it got a complete copy since it started
	logged  int64  // the keys that it would start with
	unsaved bool   // its log has not been written since it got its copy
	noted   bool   // its node has noted that its log has the complete copy
	reduced bool   // its node has seen that it started with less data than before
}

// monitor does what the member's own node does.
func (n *modelNode) monitor() {
	if !n.alive {
		return
	}
	n.open = n.open || n.noted || n.copied
	n.noted = n.noted || n.open && !n.unsaved
	n.reduced = !n.open
}

// save does what Redis does after it got a copy.
func (n *modelNode) save() {
	if n.alive && !n.full {
		n.logged, n.unsaved = n.keys, false
	}
}

// hold changes the data in memory, and in the log if the log is being written.
func (n *modelNode) hold(keys int64) {
	n.keys = keys
	if !n.unsaved {
		n.logged = keys
	}
}

func newWorld(t *testing.T, seed uint64) *world {
	random := rand.New(rand.NewPCG(seed, 0))
	spec := api.RedisSpec{Shards: 3 + random.IntN(3), Replicas: 1 + random.IntN(2), NodeTimeoutMS: 2000, MaxLag: 10, MaxWait: 180}
	return worldOf(t, random, spec, spec.Shards+random.IntN(3))
}

func worldOf(t *testing.T, random *rand.Rand, spec api.RedisSpec, dataNodes int) *world {
	w := &world{t: t, rand: random, spec: spec, nodes: map[string]*modelNode{}, held: map[string]int64{}}
	zones := 3
	for shard := 1; shard <= w.spec.Shards; shard++ {
		for i := range 1 + w.spec.Replicas {
			n := (shard + i) % dataNodes
			m := Member{Node: fmt.Sprint("data-", n+1), Zone: string(rune('a' + n%zones)), Shard: shard, Ready: true}
			m.Address = fmt.Sprintf("198.18.0.%d:%d", 101+n, api.RedisPort(shard))
			w.members = append(w.members, m)
			w.nodes[m.Address] = &modelNode{address: m.Address}
			w.wipe(w.nodes[m.Address])
			w.nodes[m.Address].alive = true
		}
	}
	return w
}

// stop ends the process of a member. It loses what is not in its log.
func (w *world) stop(n *modelNode) {
	if n.alive {
		w.held[n.self.id] = n.keys
	}
	n.alive, n.open, n.serves, n.copied, n.unsaved, n.reduced, n.keys = false, false, false, false, false, false, n.logged
}

func (w *world) wipe(n *modelNode) {
	w.stop(n)
	w.ids++
	n.self = node{id: fmt.Sprintf("%040x", w.ids), address: n.address, self: true, primary: true}
	n.view, n.keys, n.logged, n.noted, n.source = map[string]node{}, 0, 0, false, ""
	n.copied, n.logged, n.noted, n.reduced = false, 0, false, false
}

// follow makes n a replica of p.
func (n *modelNode) follow(p node) {
	n.self.slots, n.self.primary, n.self.primaryID, n.source, n.serves = nil, false, p.id, p.address, false
}

// byID returns the member that has the ID now, or nil if its disk is gone.
func (w *world) byID(id string) *modelNode {
	for _, n := range w.nodes {
		if n.self.id == id {
			return n
		}
	}
	return nil
}

func (w *world) picture() *picture {
	seen, silent := map[string]observation{}, map[string]error{}
	for _, address := range slices.Sorted(maps.Keys(w.nodes)) {
		n := w.nodes[address]
		if !n.alive {
			silent[address] = fmt.Errorf("connection refused")
			continue
		}
		o := observation{self: n.self, nodes: []node{n.self}, state: "ok", keys: n.keys, offset: n.keys, open: n.open, epoch: w.epoch}
		if n.self.primary && !n.serves {
			o.state = "fail"
		}
		if n.full {
			o.stuck = "No space left on device"
		}
		for _, id := range slices.Sorted(maps.Keys(n.view)) { // in a fixed order, so that a seed always gives the same world
			o.nodes = append(o.nodes, n.view[id])
		}
		if p := w.nodes[n.source]; p != nil {
			o.linkUp = p.alive && p.self.primary && p.open && p.keys == n.keys
		}
		w.rand.Shuffle(len(o.nodes), func(i, j int) { o.nodes[i], o.nodes[j] = o.nodes[j], o.nodes[i] })
		seen[address] = o
	}
	members := slices.Clone(w.members)
	for i, m := range members {
		members[i].Reduced = w.nodes[m.Address].reduced
	}
	w.rand.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	p := draw(w.spec, members, seen, silent)
	p.past = past{missed: map[string]time.Duration{}, behind: map[string]time.Duration{}}
	for id := range p.owned {
		p.past.missed[id] = time.Minute
		if w.patient {
			p.past.missed[id] = time.Hour
		}
	}
	for _, n := range w.nodes {
		if n.upToDate(w) {
			p.past.behind[n.self.id] = 0
		}
	}
	return p
}

// upToDate reports whether a replica has all data that its primary had last.
func (n *modelNode) upToDate(w *world) bool {
	if p := w.byID(n.self.primaryID); p != nil && p.alive {
		return n.keys == p.keys
	}
	return n.keys == w.held[n.self.primaryID]
}

// hear lets a learn what b is, and which members b knows.
func (w *world) hear(a, b *modelNode) {
	other := b.self
	other.self = false
	a.view[other.id] = other
	for id, entry := range b.view {
		if _, known := a.view[id]; !known && id != a.self.id && entry.address != "" && !entry.handshake {
			a.view[id] = entry
		}
	}
	if len(other.slots) == 0 {
		return
	}
	for id, entry := range a.view {
		if id != other.id && len(entry.slots) > 0 && entry.slots[0] == other.slots[0] && entry.epoch < other.epoch {
			entry.slots = nil
			a.view[id] = entry
			if a.self.primaryID == id {
				a.follow(other)
			}
		}
	}
	switch {
	case len(a.self.slots) == 0:
	case a.self.slots[0] == other.slots[0] && a.self.epoch < other.epoch:
		a.follow(other)
	case a.self.epoch == other.epoch && a.self.id < other.id:
		w.epoch++
		a.self.epoch = w.epoch
	}
}

// gossip does what happens on the cluster bus between two members.
func (w *world) gossip(a, b *modelNode) {
	if !a.alive || a == b {
		return
	}
	if _, known := a.view[b.self.id]; !b.alive || !known {
		for id, entry := range a.view {
			owner := w.byID(id)
			switch {
			case entry.address != b.address || owner != nil && owner.alive:
				continue
			case b.alive:
				entry.address = "" // another member has this address now, so the others stop looking for this one
				entry.epoch = max(entry.epoch, b.self.epoch)
			default:
				entry.failing = true
			}
			a.view[id] = entry
		}
		return
	}
	w.hear(a, b)
	w.hear(b, a)
	w.replicate(a)
	w.replicate(b)
}

// replicate copies the data at the address of a's primary, even if another member has the address now.
func (w *world) replicate(a *modelNode) {
	p := w.nodes[a.source]
	if !a.alive || a.self.primary || p == nil || !p.alive || !p.self.primary || !p.open {
		return
	}
	if p.self.id != a.self.primaryID && p.keys < a.keys {
		w.t.Errorf("%s with %d keys copies %s, which is not its primary and has %d", a.address, a.keys, p.address, p.keys)
	}
	if a.full && a.keys != p.keys { // it stops at the first write that it cannot log
		w.stop(a)
		return
	}
	if !a.copied { // a full copy
		a.copied, a.unsaved, a.noted = true, true, false
	}
	a.hold(p.keys)
}

// elect promotes a replica that was in sync with its primary until the primary failed. A replica does not notice the
// failure if its primary has no address.
func (w *world) elect(n *modelNode) {
	dead := w.byID(n.self.primaryID)
	if n.view[n.self.primaryID].failing && (dead == nil || !dead.alive) && n.copied && n.upToDate(w) {
		w.promote(n)
	}
}

// promote makes a replica the primary if a majority of the primaries votes for it. A primary does not if it knows a
// newer epoch of the replica's primary.
func (w *world) promote(n *modelNode) {
	entry, known := n.view[n.self.primaryID]
	if !n.alive || n.self.primary || !known || len(entry.slots) == 0 {
		return
	}
	owners, alive := 1, 0
	if p := w.byID(entry.id); p != nil && p.alive { // it votes too
		alive++
	}
	for id, other := range n.view {
		if id != entry.id && len(other.slots) > 0 {
			owners++
			if o := w.byID(id); o != nil && o.alive && len(o.self.slots) > 0 && o.view[entry.id].epoch <= entry.epoch {
				alive++
			}
		}
	}
	if alive*2 > owners {
		w.take(n)
	}
}

// take makes a replica the primary without a vote.
func (w *world) take(n *modelNode) {
	entry := n.view[n.self.primaryID]
	w.epoch++
	n.self.primary, n.self.primaryID, n.source, n.self.slots, n.self.epoch, n.serves = true, "", "", entry.slots, w.epoch, true
	entry.slots = nil
	n.view[entry.id] = entry
}

// do carries out a step, and fails the test if the step is not safe.
func (w *world) do(s step) {
	n := w.nodes[s.address]
	unsafe := func(why string) { w.t.Errorf("%v on %s (%s): %s", s.command, s.address, s.reason, why) }
	if !n.alive {
		unsafe("it does not respond")
		return
	}
	switch s.command[1] {
	case "SET-CONFIG-EPOCH":
		if len(n.view) > 0 || n.self.epoch != 0 {
			unsafe("it knows others or has an epoch")
		}
		fmt.Sscan(s.command[2], &n.self.epoch)
		w.epoch = max(w.epoch, n.self.epoch)
	case "MEET":
		other := w.nodes[s.command[2]+":"+s.command[3]]
		if _, known := n.view[other.self.id]; !known && (other.keys > 0 || len(other.self.slots) > 0) {
			unsafe("it brings keys or slots of its own")
		}
		if other.alive {
			w.hear(n, other)
			w.hear(other, n)
		}
	case "ADDSLOTSRANGE":
		r, err := parseRange(s.command[2] + "-" + s.command[3])
		if err != nil || w.ownerKnown(r) {
			unsafe("somebody knows that the slots had an owner")
		}
		if !n.self.primary || n.keys > 0 || n.self.slots != nil {
			unsafe("it is not a blank primary")
		}
		n.self.slots = []slotRange{r}
	case "REPLICATE":
		target := w.byID(s.command[2])
		if _, known := n.view[s.command[2]]; !known || target == nil || !target.alive || !target.self.primary || len(target.self.slots) == 0 {
			unsafe("the target is not a living primary that it knows")
			return
		}
		if len(n.self.slots) > 0 || n.keys > 0 && (n.self.primary || target.keys == 0) {
			unsafe("it would lose slots or keys")
		}
		n.follow(target.self)
	case "FAILOVER":
		if slices.Contains(s.command, "TAKEOVER") && w.blank() && w.byID(n.self.primaryID) != nil {
			w.takeover(n, unsafe)
		} else {
			w.failover(n, strings.Join(s.command[2:], ""), unsafe)
		}
	case "SETUSER":
		for _, m := range w.members {
			if other := w.nodes[m.Address]; m.Shard == w.shardAt(n.address) && other.logged > n.keys && (other.open || other.noted) {
				unsafe("there is a better copy")
			}
		}
		n.open = true
	case "FORGET":
		id := s.command[2]
		if other := w.byID(id); other != nil && other.alive || n.self.primaryID == id {
			unsafe("it lives, or is followed")
		}
		if len(n.view[id].slots) > 0 {
			unsafe("it owns slots")
		}
		delete(n.view, id)
	default:
		unsafe("unknown step")
	}
}

// shardAt returns the shard of the member at an address.
func (w *world) shardAt(address string) int {
	return w.members[slices.IndexFunc(w.members, func(m Member) bool { return m.Address == address })].Shard
}

// failover lets a replica take over from its primary. Without force, it is safe if the primary is live and the replica
// has caught up. With force, the primary must no longer be fit. The replica must have the best copy on any disk, unless
// the controllers have waited long enough for a better one.
func (w *world) failover(n *modelNode, how string, unsafe func(string)) {
	p, force := w.byID(n.self.primaryID), how != ""
	switch {
	case n.self.primary:
		unsafe("it is a primary")
	case !force && (p == nil || !p.alive || p.keys != n.keys):
		unsafe("it is behind")
	case !force && n.full:
		unsafe("it cannot write")
	case force && !n.open:
		unsafe("it has no whole copy")
	case force && p != nil && p.alive && p.open:
		unsafe("its primary is fit")
	case force && !w.patient && !n.upToDate(w) && slices.ContainsFunc(slices.Collect(maps.Values(w.nodes)), func(other *modelNode) bool {
		return other.self.primaryID == n.self.primaryID && other.logged > n.keys && (other.open || other.noted) || other == p && p.noted && !p.alive
	}):
		unsafe("there is a better copy")
	case how == "TAKEOVER" && w.owners(func(o *modelNode) bool { return o.alive })*2 <= w.spec.Shards &&
		w.owners(func(o *modelNode) bool { return w.shardAt(o.address) == w.shardAt(n.address) }) > 0:
		unsafe("there is no majority, and its shard still has a primary")
	default:
		if how == "TAKEOVER" {
			w.take(n)
		} else {
			w.promote(n)
		}
		if p != nil && n.self.primary {
			w.hear(p, n)
		}
	}
}

// owners counts the matching members that see themselves as primaries with slots, also if they do not run.
func (w *world) owners(matches func(*modelNode) bool) int {
	count := 0
	for _, n := range w.nodes {
		if len(n.self.slots) > 0 && matches(n) {
			count++
		}
	}
	return count
}

// takeover lets a replica take over without a vote. It is safe only if no client can have written to the primary.
func (w *world) takeover(n *modelNode, unsafe func(string)) {
	p := w.byID(n.self.primaryID)
	switch {
	case n.self.primary || p == nil || len(n.view[p.self.id].slots) == 0:
		unsafe("it follows no primary of whose slots it knows")
	case p.serves:
		unsafe("its primary serves")
	default:
		w.take(n)
		w.hear(p, n)
	}
}

// blank reports whether no member holds keys.
func (w *world) blank() bool {
	return !slices.ContainsFunc(slices.Collect(maps.Values(w.nodes)), func(n *modelNode) bool { return n.keys > 0 })
}

// ownerKnown reports whether any disk has a trace of an owner of the slots. An owner leaves none if it lost its disk
// before other members knew about its slots. Such an owner had no replica.
func (w *world) ownerKnown(r slotRange) bool {
	for _, n := range w.nodes {
		if slices.Contains(n.self.slots, r) {
			return true
		}
		for _, other := range n.view {
			if slices.Contains(other.slots, r) {
				return true
			}
		}
	}
	return false
}

func (w *world) address() string { return w.members[w.rand.IntN(len(w.members))].Address }

// fault causes a random fault of one member.
func (w *world) fault() {
	n := w.nodes[w.address()]
	switch w.rand.IntN(7) {
	case 0:
		w.stop(n)
	case 1:
		n.alive = true
	case 2:
		w.wipe(n)
	case 3: // writes to a primary that is not open do not count
		if n.serves && len(n.self.slots) > 0 && !n.full && n.open {
			n.hold(n.keys + 10)
		}
	case 4: // it comes back empty before the others notice
		w.wipe(n)
		n.alive = true
	case 5:
		n.full = true
	case 6:
		n.full = false
	}
}

// calm brings all members back, and lets everything happen that happens by itself.
func (w *world) calm() {
	for _, m := range w.members {
		n := w.nodes[m.Address]
		n.alive, n.serves, n.full = true, n.self.primary, false
		n.save()
		n.monitor()
	}
	for range 3 {
		for _, a := range w.members {
			for _, b := range w.members {
				w.gossip(w.nodes[a.Address], w.nodes[b.Address])
			}
		}
		for _, m := range w.members {
			w.elect(w.nodes[m.Address])
		}
	}
}
