package cluster

import (
	"fmt"
	"slices"
	"strconv"

	"devctl/internal/redis"
)

// A new cluster should serve as soon as possible. But a primary rejects clients for two seconds after it starts
// (CLUSTER_WRITABLE_DELAY in cluster.c of Redis 7). In that time, an old primary hears what happened while it was away.
// Replicas do not wait, even when they take over.
//
// So the slots of a shard first go to a caretaker, a member that is not the shard's first primary. The first primary
// replicates the caretaker and takes over at once.

// meetings is the maximum number of meetings at once. Each meeting costs a handshake, and members that know each other
// lose their connection. Above this number gossip is faster: 96 members that all met at once did not respond for
// minutes.
const meetings = 100

// form creates a cluster from blank members. It sets distinct config epochs, introduces all members to each other and
// then assigns the slots. Gossip would need only one meeting per member, but takes a second or more.
func (p *picture) form() []step {
	var steps, introductions []step
	for i, m := range p.members {
		if o := p.seen[m.Address]; len(o.nodes) == 1 && o.self.epoch == 0 {
			steps = append(steps, step{m.Address, redis.Command{"CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(i + 1)}, "prepare the members for one cluster"})
		}
	}
	for i, host := range p.members {
		for _, m := range p.members[i+1:] {
			const why = "introduce all members to one another"
			switch first, second := p.seen[host.Address], p.seen[m.Address]; {
			case !first.meets(second, m.Address):
				introductions = append(introductions, meet(host, m, why))
			case !second.meets(first, host.Address): // one that hangs during the meeting can know the other, and stay unknown
				introductions = append(introductions, meet(m, host, why))
			}
		}
	}
	steps = append(steps, introductions[:min(len(introductions), meetings)]...)
	if len(steps) > 0 {
		return steps
	}
	return p.assign()
}

// assign gives the slots of each shard without an owner to one member. This happens only when the cluster is formed: a
// lost primary keeps its slots, so a range without an owner never had one.
//
// assign lets the members meet again, so that all know the owners at once. Gossip takes a second. In a large cluster
// assign leaves it to gossip.
func (p *picture) assign() []step {
	if !p.meshed() {
		return nil
	}
	var give, tell []step
	first := p.caretakers()
	for shard := 1; shard <= p.spec.Shards; shard++ {
		m, ok := first[shard]
		r := shardRange(shard, p.spec.Shards)
		if !ok || !p.unowned(r) || !p.blank(shard) {
			continue
		}
		give = append(give, step{
			m.Address,
			redis.Command{"CLUSTER", "ADDSLOTSRANGE", strconv.Itoa(r.first), strconv.Itoa(r.last)},
			fmt.Sprintf("%s gets the slots of shard %d (%s)", m, shard, r),
		})
		for _, other := range p.members {
			if other != m {
				tell = append(tell, meet(m, other, "tell all members which primary owns which slots"))
			}
		}
	}
	if len(tell) > meetings {
		return give
	}
	return append(give, tell...)
}

// caretakers chooses the member that gets the slots of each shard without an owner. It is not the shard's first
// primary, unless the shard has no other member.
func (p *picture) caretakers() map[int]Member {
	home := firstPrimaries(p.members)
	var candidates []Member
	for _, m := range p.members {
		alone := len(p.shard(m.Shard)) == 1
		if _, owned := p.primaryOf(m.Shard); !owned && p.seen[m.Address].self.primary && (alone || m != home[m.Shard]) {
			candidates = append(candidates, m)
		}
	}
	return firstPrimaries(candidates)
}

// handOver lets the first primaries take over from caretakers that do not serve yet. It does so only while no member
// holds a key, because the caretaker's keys would be lost.
func (p *picture) handOver() []step {
	for shard := 1; shard <= p.shards(); shard++ {
		if !p.blank(shard) {
			return nil
		}
	}
	var steps []step
	home := firstPrimaries(p.members)
	for shard := 1; shard <= p.shards(); shard++ {
		owner, ok := p.primaryOf(shard)
		m, found := home[shard]
		if !ok || !found || !owner.alive || p.seen[owner.address].state == "ok" {
			continue
		}
		if o := p.seen[m.Address]; o.self.primaryID == owner.id && o.state == "ok" && o.knowsSlots(owner.id) {
			if !o.open { // the caretaker asks for a copy at once, and retries without a pause
				steps = append(steps, step{m.Address, openCommand(), ""})
			}
			steps = append(steps, step{
				m.Address, redis.Command{"CLUSTER", "FAILOVER", "TAKEOVER"},
				fmt.Sprintf("%s becomes the first primary of shard %d", m, shard),
			})
		}
	}
	return steps
}

// blank reports whether no member of the shard holds a key.
func (p *picture) blank(shard int) bool {
	return !slices.ContainsFunc(p.shard(shard), func(m Member) bool {
		o, ok := p.answers(m)
		return !ok || o.keys > 0
	})
}
