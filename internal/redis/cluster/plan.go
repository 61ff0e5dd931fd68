package cluster

import (
	"fmt"
	"net"
	"slices"

	"devctl/internal/redis"
)

// step is one command for one member, and the reason for it.
type step struct {
	address string
	command redis.Command
	reason  string // for messages; related steps have the same reason; empty if not worth a message
}

// plan returns the steps that are possible now on the way to one complete cluster, in their order. It is deterministic.
// It returns nothing if there is nothing to do, or if a step would not be safe.
//
// It never takes a slot from a live primary without a successor in sync, unless the whole cluster is blank. It never
// empties a member. It creates a cluster only from members that all answer and are all blank.
func (p *picture) plan() []step {
	switch {
	case len(p.members) == 0 || len(p.blockers()) > 0:
		return nil
	case !p.formed:
		return p.form()
	default:
		steps := slices.Concat(p.failover(), p.promote(), p.join(), p.assign(), p.open(), p.replicate(), p.handOver(),
			p.reclaim(), p.agree(), p.forget(), p.startDiscovery(), p.announcePorts())
		if len(steps) == 0 { // an election fails while members meet
			steps = p.relieve()
		}
		if len(steps) == 0 {
			steps = p.balance()
		}
		return steps
	}
}

// blockers returns the reasons to change nothing: a new cluster still misses members, or there are two clusters.
func (p *picture) blockers() []string {
	var out []string
	if p.formed {
		return p.strangers()
	}
	for shard := 1; shard <= p.spec.Shards; shard++ {
		if have, want := len(p.shard(shard)), 1+p.spec.Replicas; have < want {
			out = append(out, fmt.Sprintf("shard %d has %d of %d members; the cluster is created when all have joined", shard, have, want))
		}
	}
	for _, m := range p.members {
		o, ok := p.answers(m)
		switch {
		case !m.Ready:
			out = append(out, fmt.Sprintf("%s is not ready; the cluster is created when all members are", m))
		case !ok:
			out = append(out, fmt.Sprintf("%s does not respond, but the cluster is only created when all members do: %v", m, p.silent[m.Address]))
		case o.keys > 0:
			out = append(out, fmt.Sprintf("%s has %d keys but is not in a cluster; a cluster is only created from empty members", m, o.keys))
		}
	}
	return out
}

// strangers finds primaries with slots that do not know each other.
func (p *picture) strangers() []string {
	var out []string
	owners := slices.DeleteFunc(p.joined(), func(m Member) bool { return len(p.seen[m.Address].self.slots) == 0 })
	for i, a := range owners {
		for _, b := range owners[i+1:] {
			one := p.seen[a.Address]
			other := p.seen[b.Address]
			if !one.knows(other.self.id) && !other.knows(one.self.id) {
				out = append(out, fmt.Sprintf("%s and %s own slots but belong to different clusters; nothing is changed", a, b))
			}
		}
	}
	return out
}

// join introduces members that know no other member to the cluster.
func (p *picture) join() []step {
	joined := p.joined()
	var steps []step
	for _, m := range p.members {
		o, ok := p.answers(m)
		if !ok || o.keys > 0 || slices.Contains(joined, m) {
			continue
		}
		host := joined[0]
		why := fmt.Sprintf("%s joins the cluster", m)
		switch seen := p.seen[host.Address]; {
		case !seen.meets(o, m.Address):
			steps = append(steps, meet(host, m, why))
		case seen.knows(o.self.id) && !o.meets(seen, host.Address): // it restarted during the meeting, and forgot it
			steps = append(steps, meet(m, host, why))
		}
	}
	return steps
}

// replicate makes members without slots replicas of their shard's primary. It leaves a replica of another primary alone
// while that primary owns slots. A member with keys never follows a primary without keys.
func (p *picture) replicate() []step {
	var steps []step
	for _, m := range p.joined() {
		o := p.seen[m.Address]
		target, ok := p.primaryOf(m.Shard)
		if !ok || !target.alive || target.id == o.self.id || !o.knows(target.id) {
			continue
		}
		if _, replaced := p.successor(m.Shard, target); replaced {
			continue
		}
		if len(p.owned[o.self.id]) > 0 || len(o.self.slots) > 0 || o.keys > 0 && (o.self.primary || target.keys == 0) {
			continue
		}
		if !o.self.primary && (o.self.primaryID == target.id || len(p.owned[o.self.primaryID]) > 0) {
			continue
		}
		steps = append(steps, step{
			m.Address, redis.Command{"CLUSTER", "REPLICATE", target.id},
			fmt.Sprintf("%s becomes a replica of %s in shard %d", m, target.member, m.Shard),
		})
	}
	return steps
}

// forget removes dead IDs whose place was taken from all members that still know them. It keeps IDs that own slots or
// have replicas, because they may be the only trace of where a shard's keys were.
func (p *picture) forget() []step {
	if _, open := p.openBatch(); open { // a source would also forget that its slots are moving there
		return nil
	}

	joined := p.joined()
	dead := map[string]bool{} // false: it must be kept
	for _, m := range joined {
		for _, n := range p.seen[m.Address].nodes {
			if _, answers := p.byID[n.id]; answers || n.handshake {
				continue
			}
			gone, known := dead[n.id]
			// All must suspect it. They may never agree that it has failed, because members do not gossip about an ID without an address.
			dead[n.id] = (gone || !known) && len(n.slots) == 0 && (n.failing || n.address == "")
		}
	}

	var steps []step
	for _, m := range joined {
		for _, n := range p.seen[m.Address].nodes {
			if !dead[n.id] || !p.replaced(n.id) || len(p.followers(n.id)) > 0 {
				continue
			}
			steps = append(steps, step{
				m.Address, redis.Command{"CLUSTER", "FORGET", n.id},
				fmt.Sprintf("forget %.8s, whose place was taken (%s)", n.id, p.at(p.addressOf(n.id))),
			})
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int { return slices.Compare(a.command, b.command) })
	return steps
}

func meet(anchor, m Member, reason string) step {
	host, port, _ := net.SplitHostPort(m.Address)
	return step{anchor.Address, redis.Command{"CLUSTER", "MEET", host, port}, reason}
}
