package cluster

import (
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/redis"
)

// This file plans a change of the number of shards. Each decision follows from what the members report, so any controller can continue.

const (
	// A batch has about batchKeys keys, and at most batchSlots slots. Each one costs a message to all members. But while it is
	// open, commands with several keys may have to be repeated.
	batchKeys  = 10_000
	batchSlots = 128
	// fullPercent is the share of maxmemory from which on a shard gets no more slots.
	fullPercent = 95
)

// Quota returns how many slots a shard (1-based) should have, if the spec has this number of shards.
func Quota(shard, shards int) int {
	if shard > shards {
		return 0
	}
	return countSlots([]slotRange{shardRange(shard, shards)})
}

// batch is a range of slots on its way from one shard to another. There is one at a time.
type batch struct {
	slotRange
	from, to int
}

func (b batch) String() string {
	return fmt.Sprintf("slots %s from shard %d to shard %d", b.slotRange, b.from, b.to)
}

// Replicas do not know that slots are moving. One that takes over would create keys again that have left already. So the replicas of
// the source get a fence: as primaries, they would need more replicas for a write than can exist. The number also describes the batch,
// for the case that both primaries fail.
const fenceSetting = "min-replicas-to-write"

// fence returns the value of fenceSetting for the batch.
func (b batch) fence() int { return (b.to*batchSlots+b.last-b.first)*redis.SlotCount + b.first }

// fencedBatch returns the batch of a fence in the given shard. It returns false for other values of fenceSetting.
func fencedBatch(fence, shard int) (batch, bool) {
	first := fence % redis.SlotCount
	rest := fence / redis.SlotCount
	return batch{slotRange{first, first + rest%batchSlots}, shard, rest / batchSlots}, rest >= batchSlots
}

// openBatch returns the batch that has begun, and of which a member still has a trace.
func (p *picture) openBatch() (batch, bool) {
	for _, m := range p.members {
		if b, ok := fencedBatch(p.seen[m.Address].fence, m.Shard); ok {
			return b, true
		}
	}
	for _, leaving := range []bool{true, false} { // a restarted target may only know the slots of which it has keys
		for _, m := range p.members {
			self := p.seen[m.Address].self
			marks := slices.DeleteFunc(slices.Clone(self.marks), func(k mark) bool { return k.leaving != leaving })
			if len(marks) == 0 || self.id != p.heads[m.Shard] {
				continue
			}
			b := batch{slotRange{marks[0].slot, marks[0].slot}, m.Shard, p.shardOf(marks[0].peer)}
			for _, k := range marks[1:min(len(marks), batchSlots)] {
				if k.slot == b.last+1 && k.peer == marks[0].peer {
					b.last++
				}
			}
			if !leaving {
				b.from, b.to = b.to, b.from
			}
			return b, true
		}
	}
	return batch{}, false
}

// excess returns how many more slots a shard has than it should.
func (p *picture) excess(shard int) int {
	return countSlots(p.owned[p.heads[shard]]) - Quota(shard, p.spec.Shards)
}

// nextBatch returns the highest slots of the last shard with too many, for the first one with too few. No slot moves twice.
func (p *picture) nextBatch() (b batch, ok bool) {
	for shard := 1; shard <= p.shards(); shard++ {
		if p.excess(shard) > 0 {
			b.from = shard
		} else if p.excess(shard) < 0 && b.to == 0 {
			b.to = shard
		}
	}
	if b.from == 0 || b.to == 0 {
		return batch{}, false
	}
	source, _ := p.primaryOf(b.from)
	count := min(p.excess(b.from), -p.excess(b.to), batchSlots, 1+batchKeys*countSlots(source.slots)/int(source.keys+1))
	if len(p.owned[p.heads[b.to]]) == 0 { // Redis only replaces a failed primary that has a slot
		count = 1
	}
	b.slotRange = source.slots[len(source.slots)-1]
	b.first = max(b.first, b.last-count+1)
	return b, true
}

// resharding returns the progress, or nil if each shard has its slots and no other shard is left.
func (p *picture) resharding() *api.Resharding {
	r := &api.Resharding{Shards: p.spec.Shards}
	for shard := 1; shard <= p.shards(); shard++ {
		r.SlotsLeft += max(0, p.excess(shard))
	}
	if _, open := p.openBatch(); !open && r.SlotsLeft == 0 && len(p.surplus) == 0 {
		return nil
	}
	r.Emptied = len(p.surplus) > 0 && len(p.surplusProblems()) == 0 &&
		!slices.ContainsFunc(p.surplus, func(m Member) bool { return len(p.seen[m.Address].nodes) > 1 })
	return r
}

// surplusProblems returns the members of surplus shards that are not known to be empty.
func (p *picture) surplusProblems() []string {
	var out []string
	for _, m := range p.surplus {
		if o, answers := p.answers(m); !answers {
			out = append(out, fmt.Sprintf("%s does not respond, and is only removed when it is known to be empty: %v", m, p.silent[m.Address]))
		} else if o.keys > 0 || o.owns() {
			out = append(out, fmt.Sprintf("%s is not removed: it still has %d keys and %d slots", m, o.keys, countSlots(o.self.slots)))
		}
	}
	return out
}

// reshardProblems returns what holds up the change, besides the problems that any cluster can have.
func (p *picture) reshardProblems() []string {
	b, ok := p.openBatch()
	if !ok {
		b, ok = p.nextBatch()
	}
	if target, _ := p.primaryOf(b.to); ok && p.seen[target.address].used > p.spec.MaxMemory*fullPercent/100 {
		return []string{fmt.Sprintf("shard %d is too full for more slots: raise devctl:redis.maxmemory, or delete keys", b.to)}
	}
	return p.surplusProblems()
}

// task is what a mover does next.
type task int

const (
	taskWait    task = iota
	taskBegin        // open a new batch, move its keys, and give its slots to the target
	taskResume       // the same for an open batch
	taskRepair       // let clients use an open batch, but move nothing while a member is missing
	taskHandOff      // give the slots to the target again, whose predecessor had them
	taskClose        // remove the traces of a batch
	taskDismiss      // take the members of surplus shards out of the cluster
)

// nextTask returns what is safe to do now.
func (p *picture) nextTask() (task, batch) {
	if b, open := p.openBatch(); open {
		return p.continuation(b), b
	}
	if st := p.status(); st.Resharding == nil || st.Resharding.Emptied || st.State != "ok" || len(st.Problems) > 0 || !p.meshed() {
		return taskWait, batch{}
	}
	if len(p.surplus) > 0 {
		return taskDismiss, batch{}
	}
	if b, ok := p.nextBatch(); ok && p.whole(b.from) && p.whole(b.to) {
		return taskBegin, b
	}
	return taskWait, batch{}
}

// continuation returns the next task for an open batch.
func (p *picture) continuation(b batch) task {
	source, _ := p.primaryOf(b.from)
	target, _ := p.primaryOf(b.to)
	from := p.seen[source.address]
	to := p.seen[target.address]
	slots := []slotRange{b.slotRange}
	for shard, id := range p.heads {
		if shard != b.from && shard != b.to && overlap(p.owned[id], slots) { // the trace is not from devctl
			return taskWait
		}
	}
	switch {
	case !p.serves(source) || !p.serves(target) || b.from == b.to:
		return taskWait
	case overlap(to.self.slots, slots):
		for _, m := range p.joined() {
			if (m.Shard == b.from || m.Shard == b.to) && !p.seen[m.Address].knowsOwner(to.self) {
				return taskWait
			}
		}
		return taskClose
	case !overlap(from.self.slots, slots):
		return taskHandOff
	case p.whole(b.from) && p.whole(b.to):
		return taskResume
	}
	return taskRepair
}

// serves reports whether a primary accepts clients, and has all its data.
func (p *picture) serves(head primary) bool {
	return head.alive && p.seen[head.address].open && p.seen[head.address].state == "ok"
}

// whole reports whether a shard serves, with all of its replicas in sync.
func (p *picture) whole(shard int) bool {
	head, _ := p.primaryOf(shard)
	return p.serves(head) && !slices.ContainsFunc(p.shard(shard), func(m Member) bool { return m != head.member && !p.inSync(m, head) })
}
