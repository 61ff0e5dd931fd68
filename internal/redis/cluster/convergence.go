package cluster

import (
	"fmt"
	"slices"
)

// The primaries elect a replica. A primary votes for a replica only under these conditions:
//
//   - The primary knows which primary the replica follows.
//   - The replica is not behind the epoch that the primary knows.
//   - The replica knows the epoch of its own primary.
//
// The replica counts only votes from members that it knows to own slots. If it does not win, it tries again after many
// seconds (clusterSendFailoverAuthIfNeeded and clusterProcessPacket in cluster.c of Redis 7).
//
// All this spreads by gossip, which takes a second or more. Members that meet again tell each other at once. But they
// also drop their connection and open another one a tenth of a second later. A vote in between is lost.

// news is something that one member knows and another does not know yet.
type news struct {
	from, to Member
	what     string
}

// agree lets members tell each other the news. It does nothing while a primary is missing, because its shard may be
// about to elect a new one. Where there is no connection, Redis opens one as soon as it can. The target of moving slots
// tells all others by itself.
func (p *picture) agree() []step {
	if b, open := p.openBatch(); p.missed() || open && p.whole(b.from) && p.whole(b.to) {
		return nil
	}
	var steps []step
	for _, n := range p.news() {
		if p.seen[n.from.Address].reaches(p.seen[n.to.Address].self.id) {
			steps = append(steps, meet(n.from, n.to, "")) // gossip would do this too
		}
	}
	if len(steps) > meetings {
		return nil
	}
	return steps
}

// missed reports whether a primary with slots does not respond to this process or to a member.
func (p *picture) missed() bool {
	if alive, all := p.voters(); alive < all {
		return true
	}
	for _, m := range p.joined() {
		if slices.ContainsFunc(p.seen[m.Address].nodes, func(n node) bool { return n.failing && len(p.owned[n.id]) > 0 }) {
			return true
		}
	}
	return false
}

// reaches reports whether the member knows the ID and has a connection to it.
func (o observation) reaches(id string) bool {
	return slices.ContainsFunc(o.nodes, func(n node) bool { return n.id == id && !n.handshake && !n.unlinked })
}

// disagreements returns the reasons why an election could fail now although all members answer.
func (p *picture) disagreements() []string {
	if len(p.blockers()) > 0 {
		return nil
	}
	if n := p.news(); len(n) > 0 {
		return []string{fmt.Sprintf("%s still has to learn from %s %s", n[0].to, n[0].from, n[0].what)}
	}
	for _, m := range p.joined() {
		for _, n := range p.seen[m.Address].nodes {
			if other, answers := p.byID[n.id]; answers && n.unlinked {
				return []string{fmt.Sprintf("%s has no connection to %s", m, other)}
			}
		}
	}
	return nil
}

// news finds out which member has to tell another one what. Two primaries that took over at the same time have the same
// config epoch. One of them takes another epoch when they meet.
func (p *picture) news() []news {
	const followers, owners, epoch = "which primary each replica has", "which primary owns which slots", "the current epoch"
	var out []news
	joined := p.joined()
	var ahead observation // one is enough to tell the others
	for _, m := range joined {
		if o := p.seen[m.Address]; o.epoch > ahead.epoch {
			ahead = o
		}
	}
	for _, from := range joined {
		o := p.seen[from.Address]
		for _, to := range joined {
			other := p.seen[to.Address]
			switch {
			case from == to:
			case o.self.id == ahead.self.id && other.epoch < o.epoch, o.owns() && other.owns() && o.self.epoch == other.self.epoch:
				out = append(out, news{from, to, epoch})
			case o.owns() && !other.knowsOwner(o.self):
				out = append(out, news{from, to, owners})
			case len(p.owned[o.self.primaryID]) > 0 && !other.mayElect(o.self):
				out = append(out, news{from, to, followers})
			case other.knows(o.self.id) && other.node(o.self.id).port != o.self.port:
				out = append(out, news{from, to, "which port it announces"})
			}
		}
	}
	return out
}

// owns reports whether the member is a primary with slots.
func (o observation) owns() bool { return o.self.primary && len(o.self.slots) > 0 }

// knowsOwner reports whether the member knows which slots a primary owns, and since which epoch.
func (o observation) knowsOwner(primary node) bool {
	return slices.ContainsFunc(o.nodes, func(n node) bool {
		return n.id == primary.id && n.primary && n.epoch >= primary.epoch && slices.Equal(n.slots, primary.slots)
	})
}

// mayElect reports whether the member knows which primary the replica follows. Members without slots do not vote, so
// they do not have to know.
func (o observation) mayElect(replica node) bool {
	return len(o.self.slots) == 0 || slices.ContainsFunc(o.nodes, func(n node) bool {
		return n.id == replica.id && n.primaryID == replica.primaryID
	})
}
