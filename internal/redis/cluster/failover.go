package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"devctl/internal/base/lists"
	"devctl/internal/redis"
)

// If a primary fails and a replica was in sync with it, Redis elects a new primary by itself. In other cases it elects
// none, and the controllers choose a successor:
//
//   - Another member answers at the old primary's address before the others notice a failure: it came back at once and
//     empty. The others then drop the address and stop looking.
//   - The primary came back with less data than before. Its own node detects this from its files (Check).
//   - No replica was in sync, because each one has just restarted or was cut off. A replica that is far behind waits
//     for the primary.
//   - The primary runs a script that does not end. It still answers the other members.
//   - Half of the primaries are gone for good (takeoverObstacle).
//
// Only a member with a complete copy takes over. Such members are open: they may serve copies.

// past is what a keeper remembers because no member can report it. The zero value remembers nothing.
type past struct {
	missed map[string]time.Duration // by ID of a primary: how long it has been unfit
	behind map[string]time.Duration // by ID of a replica: how much older its copy is than its primary's last sign of life, if known
}

// vanished reports whether no member has the ID any longer. No member answers with it. The others know no address for
// it, one where a member answers with another ID, or one of a deleted machine that they miss too.
func (p *picture) vanished(id string) bool {
	if _, answers := p.byID[id]; answers {
		return false
	}
	for _, o := range p.seen {
		for _, n := range o.nodes {
			if _, taken := p.seen[n.address]; n.id == id && n.address != "" && !taken && !(p.moved[n.address] && n.failing) {
				return false
			}
		}
	}
	return true
}

// successor is a replica that the controllers tell to take over.
type successor struct {
	Member
	wait   time.Duration // until they tell it to take over; zero or less: now
	reason string        // what is wrong with the primary
	lag    string        // how far its copy may be behind; "" if it is not
}

// successor returns the replica that takes over the shard from an unfit primary, and when. ok is false if no replica
// can take over, or none has to.
func (p *picture) successor(shard int, from primary) (next successor, ok bool) {
	copies := p.copies(from.id)
	if len(copies) == 0 {
		return successor{}, false
	}
	next.Member = copies[0]
	replica := p.seen[next.Address]

	missed := p.past.missed[from.id]
	behind, known := p.past.behind[replica.self.id]
	isRecent := known && behind <= seconds(p.spec.MaxLag)
	untilMaxWait := seconds(p.spec.MaxWait) - missed
	electionTime := 3 * p.nodeTimeout()

	switch {
	case from.alive && p.seen[from.address].open:
		return successor{}, false
	case from.alive:
		// Clients write to this primary. An old copy would lose those writes. A new leader does not know the age, but it sees
		// that the primary misses keys, and that it has not taken writes for long.
		next.reason = "came back with less data than before"
		own := p.seen[from.address]
		seemsRecent := !known && replica.keys > own.keys && own.uptime <= seconds(p.spec.MaxWait)
		return next, from.member.Reduced && (isRecent || seemsRecent)
	case p.vanished(from.id):
		next.reason = "was replaced by an empty member"
	case !p.missedByAll(from.id) && !redis.RunsScript(p.silent[from.address]): // a script lets it answer the members
		return successor{}, false
	case isRecent && p.isBusy(from):
		next.reason = fmt.Sprintf("has been busy for over %v", redis.BusyLimit)
		next.wait = redis.BusyLimit + electionTime - missed
		return next, true
	case isRecent:
		next.reason = "does not answer"
		next.wait = electionTime - missed // Redis itself is faster if it can elect one
		return next, true
	default:
		next.reason = "does not answer"
		next.wait = untilMaxWait
	}

	if len(p.silentMembers(shard)) > 0 { // one of them may be the primary itself, or have a better copy
		next.wait = untilMaxWait
	}
	switch {
	case !known:
		next.lag = "the age of its copy is unknown"
	case behind > 0:
		next.lag = fmt.Sprintf("its copy is %v behind", behind.Round(time.Second))
	}
	return next, true
}

// isBusy reports whether a primary only runs a slow command, or its process is frozen.
func (p *picture) isBusy(owner primary) bool { return errors.Is(p.silent[owner.address], errBusy) }

// copies returns the answering replicas of the ID that have a complete copy and could be elected, the best one first.
func (p *picture) copies(id string) []Member {
	copies := slices.DeleteFunc(p.followers(id), func(m Member) bool {
		o := p.seen[m.Address]
		return !o.open || !o.knowsSlots(id)
	})
	slices.SortStableFunc(copies, func(a, b Member) int {
		one := p.seen[a.Address]
		other := p.seen[b.Address]
		return cmp.Or(cmp.Compare(p.lag(one.self.id), p.lag(other.self.id)), cmp.Compare(other.offset, one.offset), cmp.Compare(other.keys, one.keys))
	})
	return copies
}

// lag returns how far the copy of a replica is behind. An unknown lag counts as the longest.
func (p *picture) lag(id string) time.Duration {
	if behind, known := p.past.behind[id]; known {
		return behind
	}
	return math.MaxInt64
}

// missedByAll reports whether every answering primary misses the ID. If only the controllers miss it, they may be cut
// off.
func (p *picture) missedByAll(id string) bool {
	for _, m := range p.members {
		o, ok := p.answers(m)
		if ok && o.owns() && !slices.ContainsFunc(o.nodes, func(n node) bool { return n.id == id && (n.failing || n.address == "") }) {
			return false
		}
	}
	return true
}

// knowsSlots reports whether the member knows that the ID owns slots. Without that it does not stand for election.
func (o observation) knowsSlots(id string) bool {
	return slices.ContainsFunc(o.nodes, func(n node) bool { return n.id == id && len(n.slots) > 0 })
}

// failover asks successors to stand for election without waiting for the primary. They need votes from a majority of
// the primaries. A successor that is not elected is asked again. If the majority responds but would never elect it, it
// takes over without votes. It also does if the majority is gone for good.
func (p *picture) failover() []step {
	var steps []step
	for shard := 1; shard <= p.shards(); shard++ {
		owner, ok := p.primaryOf(shard)
		if !ok {
			continue
		}
		next, ok := p.successor(shard, owner)
		if !ok || next.wait > 0 {
			continue
		}

		reason := fmt.Sprintf("tell %s to take over shard %d, whose primary %s %s", next, shard, p.name(owner), next.reason)
		if next.lag != "" {
			reason += "; " + next.lag
		}
		mode := "FORCE"
		switch {
		case !p.canElect():
			if p.takeoverObstacle(next.Member, owner) != "" {
				continue
			}
			mode = "TAKEOVER"
			reason += "; too few primaries are left for an election"
		case !p.electable(next.Member, owner.id):
			mode = "TAKEOVER"
		}

		if !slices.ContainsFunc(steps, func(other step) bool { return other.address == next.Address }) {
			steps = append(steps, step{next.Address, redis.Command{"CLUSTER", "FAILOVER", mode}, reason})
		}
	}
	return steps
}

// electable reports whether a majority of the primaries would vote for a replica of the ID. A primary rejects a replica
// that knows an older epoch of the ID than itself. Such a replica cannot learn the epoch if the ID is gone.
//
// A restarted primary can also know a wrong epoch. It connects to the last address of the ID. If an empty member answers
// there, Redis 7.0 takes its epoch for that of the ID (getNodeFromLinkAndMsg in cluster.c).
func (p *picture) electable(replica Member, id string) bool {
	votes := 0
	known := p.seen[replica.Address].node(id).epoch
	for _, m := range p.joined() {
		if o := p.seen[m.Address]; o.owns() && o.node(id).epoch <= known {
			votes++
		}
	}
	return votes*2 > len(p.owned)
}

// name returns the name of a primary for messages.
func (p *picture) name(owner primary) string {
	if p.vanished(owner.id) {
		return fmt.Sprintf("%.8s", owner.id)
	}
	return p.at(owner.address)
}

// voters returns how many primaries with slots respond, and how many there are.
func (p *picture) voters() (alive, all int) {
	for id := range p.owned {
		if m, ok := p.byID[id]; ok && p.seen[m.Address].self.primary {
			alive++
		}
	}
	return alive, len(p.owned)
}

// open lets primaries serve copies that no other member has. This is needed in a new shard, and in a shard whose
// members all lost data. It also opens replicas that have caught up, in case their nodes have not.
func (p *picture) open() []step {
	var steps []step
	for _, m := range p.joined() {
		o := p.seen[m.Address]
		owner, ok := p.primaryOf(m.Shard)
		if !ok || o.open {
			continue
		}
		if owner.alive && owner.id == o.self.id && (!p.rivalled(m) || len(owner.slots) == 0 && p.blank(m.Shard)) || p.caughtUp(m, owner) {
			steps = append(steps, step{m.Address, openCommand(), "let members that have keys serve copies of them"})
		}
	}
	return steps
}

// rivalled reports whether another member of the shard has a complete copy, or may have one.
func (p *picture) rivalled(m Member) bool {
	return slices.ContainsFunc(p.shard(m.Shard), func(other Member) bool {
		o, ok := p.answers(other)
		return other != m && (!ok || o.open || o.keys > 0 && !other.Reduced)
	})
}

// relieve lets replicas take over from primaries that cannot write their log and therefore reject every write. Nothing
// is lost: the replicas have all confirmed writes, and the old primary waits until the new one has caught up.
func (p *picture) relieve() []step {
	var steps []step
	for shard := 1; shard <= p.shards(); shard++ {
		owner, ok := p.primaryOf(shard)
		if !ok || !owner.alive || p.seen[owner.address].stuck == "" {
			continue
		}
		if to, ok := p.relief(shard, owner); ok {
			steps = append(steps, step{
				to.Address, redis.Command{"CLUSTER", "FAILOVER"},
				fmt.Sprintf("tell %s to take shard %d over from %s, which cannot write its log: %s", to, shard, owner.member, p.seen[owner.address].stuck),
			})
		}
	}
	return steps
}

// relief finds a replica of the shard that is in sync with its primary, can write its own log, and can be elected.
func (p *picture) relief(shard int, of primary) (Member, bool) {
	if !p.canElect() {
		return Member{}, false
	}
	return lists.Find(p.shard(shard), func(m Member) bool { return p.inSync(m, of) && p.seen[m.Address].stuck == "" })
}

// balance moves one primary if a node or zone holds so many that the others could not elect new ones after its loss.
// This happens only while everything is in sync. Nothing is lost, because the old primary waits until the new one has
// caught up.
func (p *picture) balance() []step {
	from, to, ok := p.lopsided()
	if !ok {
		return nil
	}
	return []step{{
		to.Address, redis.Command{"CLUSTER", "FAILOVER"},
		fmt.Sprintf("tell %s to take shard %d over from %s, so that no node or zone holds half of the primaries", to, to.Shard, from),
	}}
}

// lopsided finds the primary that balance moves, and the replica that replaces it. It prefers the choice of
// firstPrimaries. But if one other move is enough, the other shards are left alone.
func (p *picture) lopsided() (from, to Member, ok bool) {
	if !p.formed || p.resharding() != nil || len(p.blockers()) > 0 ||
		len(p.memberProblems()) > 0 || len(p.shardProblems()) > 0 || len(p.disagreements()) > 0 {
		return from, to, false
	}

	home := firstPrimaries(p.members)
	current := map[int]Member{}
	for shard := range home {
		owner, _ := p.primaryOf(shard)
		if owner.member.Shard != shard {
			return from, to, false
		}
		current[shard] = owner.member
	}
	if !crowded(current, home) {
		return from, to, false
	}

	// One move may be enough.
	away := func(m Member) bool { return m != home[m.Shard] }
	for _, m := range slices.Concat(slices.DeleteFunc(slices.Clone(p.members), away), p.members) {
		moved := maps.Clone(current)
		moved[m.Shard] = m
		if !crowded(moved, home) {
			return current[m.Shard], m, true
		}
	}

	// Otherwise, the primary in the largest crowd returns to its first member.
	zones, nodes := crowds(current)
	crowd := func(m Member) int { return zones[m.Zone] + nodes[m.Node] }
	for shard := 1; shard <= p.shards(); shard++ {
		if m, moves := current[shard]; moves && m != home[shard] && (!ok || crowd(m) > crowd(from)) {
			from = m
			to = home[shard]
			ok = true
		}
	}
	return from, to, ok
}

// crowded reports whether a zone or a node has half of the primaries, and more than it has in the best choice.
func crowded(primaries, best map[int]Member) bool {
	zones, nodes := crowds(primaries)
	bestZones, bestNodes := crowds(best)
	tooMany := func(have, could map[string]int) bool {
		return most(have) > most(could) && most(have)*2 >= len(primaries)
	}
	return tooMany(zones, bestZones) || tooMany(nodes, bestNodes)
}

// crowds counts the primaries by zone and by node.
func crowds(primaries map[int]Member) (zones, nodes map[string]int) {
	zones = map[string]int{}
	nodes = map[string]int{}
	for _, m := range primaries {
		zones[m.Zone]++
		nodes[m.Node]++
	}
	return zones, nodes
}

func most(counts map[string]int) int {
	top := 0
	for _, n := range counts {
		top = max(top, n)
	}
	return top
}
