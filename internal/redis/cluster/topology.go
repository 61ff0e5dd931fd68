package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/redis"
)

// Member is a Redis instance that should be part of the cluster.
type Member struct {
	Node    string // name of its node
	Zone    string
	Address string // host:port
	Shard   int    // 1-based
	Ready   bool   // its unit runs
	Reduced bool   // its node saw that it started with less data than before, or with none
	// Forwarded is set if its node and the endpoint forward api.RedisMemberPorts.
	Forwarded bool
}

func (m Member) String() string { return fmt.Sprintf("%s (%s)", m.Node, m.Address) }

// picture combines the reports of the answering members with what a keeper remembers. It never changes afterwards.
type picture struct {
	spec    api.RedisSpec
	members []Member               // by shard, then by node
	seen    map[string]observation // by address; members that did not answer are missing
	silent  map[string]error       // by address: why the member did not answer
	byID    map[string]Member      // answering members
	owned   map[string][]slotRange // slots by the ID of their primary
	heads   map[int]string         // by shard: the ID of its primary
	surplus []Member               // of shards that have left the spec, once these have no slots; they are not among members
	formed  bool                   // a member owns slots
	moved   map[string]bool        // by address: its machine was replaced by one with another address
	past    past
}

// draw combines the observations. If two primaries claim a slot, the higher config epoch wins. Redis itself decides
// this way between an old primary that comes back and the replica that took over.
func draw(spec api.RedisSpec, members []Member, seen map[string]observation, silent map[string]error) *picture {
	p := &picture{spec: spec.Complete(), members: slices.Clone(members), seen: seen, silent: silent, byID: map[string]Member{}}
	slices.SortFunc(p.members, func(a, b Member) int {
		return cmp.Or(cmp.Compare(a.Shard, b.Shard), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Address, b.Address))
	})
	var nodes []node
	for _, m := range p.members {
		if o, ok := seen[m.Address]; ok {
			p.byID[o.self.id] = m
			nodes = append(nodes, o.nodes...)
		}
	}
	for i, n := range nodes {
		if !n.self && p.claims(n.id) { // the viewer may have missed that it gave slots away
			nodes[i].epoch = 0
		}
	}
	p.owned = owners(nodes)
	p.formed = len(p.owned) > 0
	p.heads = p.findHeads()
	p.setAside()
	return p
}

// owners returns the slots of each primary, based on the reports of all members.
func owners(nodes []node) map[string][]slotRange {
	claims := make([]*node, redis.SlotCount)
	for i := range nodes {
		for _, r := range nodes[i].slots {
			for slot := r.first; slot <= r.last; slot++ {
				if claims[slot] == nil || nodes[i].epoch > claims[slot].epoch {
					claims[slot] = &nodes[i]
				}
			}
		}
	}
	owned := map[string][]slotRange{}
	for first := 0; first < redis.SlotCount; {
		last := first
		for last+1 < redis.SlotCount && sameOwner(claims[first], claims[last+1]) {
			last++
		}
		if claims[first] != nil {
			id := claims[first].id
			owned[id] = append(owned[id], slotRange{first, last})
		}
		first = last + 1
	}
	return owned
}

func sameOwner(a, b *node) bool { return a == b || a != nil && b != nil && a.id == b.id }

// nodeTimeout returns how long a member may be silent before the others mark it as failing.
func (p *picture) nodeTimeout() time.Duration {
	return time.Duration(p.spec.NodeTimeoutMS) * time.Millisecond
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

// answers returns the member's observation, and whether it answered.
func (p *picture) answers(m Member) (observation, bool) {
	o, ok := p.seen[m.Address]
	return o, ok
}

func (p *picture) shard(shard int) []Member {
	return lists.Filter(p.members, func(m Member) bool { return m.Shard == shard })
}

// shards returns how many shards the spec or the members have. The higher number counts.
func (p *picture) shards() int {
	count := p.spec.Shards
	for _, m := range p.members {
		count = max(count, m.Shard)
	}
	return count
}

// joined returns the answering members that are part of the cluster. They own slots or know which members do.
func (p *picture) joined() []Member {
	return lists.Filter(p.members, func(m Member) bool {
		return slices.ContainsFunc(p.seen[m.Address].nodes, func(n node) bool { return len(n.slots) > 0 })
	})
}

// knows reports whether the member has an entry for the ID that is more than a handshake.
func (o observation) knows(id string) bool {
	return slices.ContainsFunc(o.nodes, func(n node) bool { return n.id == id && !n.handshake })
}

// node returns its view of a member, or the zero value.
func (o observation) node(id string) node {
	found, _ := lists.Find(o.nodes, func(n node) bool { return n.id == id })
	return found
}

// meets reports whether the member knows the other member or is about to.
func (o observation) meets(other observation, address string) bool {
	return slices.ContainsFunc(o.nodes, func(n node) bool {
		return n.id == other.self.id || n.handshake && n.address == address
	})
}

// meshed reports whether all members answer and know each other.
func (p *picture) meshed() bool {
	for _, m := range p.members {
		o, ok := p.answers(m)
		if !ok {
			return false
		}
		for id := range p.byID {
			if !o.knows(id) {
				return false
			}
		}
	}
	return true
}

// primary is the owner of a shard's slots.
type primary struct {
	id      string
	address string // as last known; "" when unknown
	member  Member // zero if it does not answer
	alive   bool   // it answers, and sees itself as a primary; with slots, if its shard has any
	keys    int64
	slots   []slotRange // all slots that it owns
}

// primaryOf returns the primary of a shard. It returns false while the shard has none yet.
func (p *picture) primaryOf(shard int) (primary, bool) {
	id := p.heads[shard]
	if id == "" {
		return primary{}, false
	}
	out := primary{id: id, address: p.addressOf(id), slots: p.owned[id]}
	if m, ok := p.byID[id]; ok {
		o := p.seen[m.Address]
		out.member = m
		out.address = m.Address
		out.keys = o.keys
		out.alive = o.owns() || o.self.primary && len(out.slots) == 0
	}
	return out, true
}

// addressOf returns the last known address of an ID.
func (p *picture) addressOf(id string) string {
	for _, m := range p.members {
		for _, n := range p.seen[m.Address].nodes {
			if n.id == id && n.address != "" {
				return n.address
			}
		}
	}
	return ""
}

// at returns the name of the member at an address, for messages.
func (p *picture) at(address string) string {
	for _, m := range p.members {
		if m.Address == address {
			return m.String()
		}
	}
	return cmp.Or(address, "an unknown address")
}

// followers returns the answering members that replicate the given ID.
func (p *picture) followers(id string) []Member {
	return lists.Filter(p.members, func(m Member) bool {
		o, ok := p.answers(m)
		return ok && !o.self.primary && o.self.primaryID == id
	})
}

// replaced reports whether the place of a dead ID was taken. Another member answers at its address, or no member is
// expected there any longer. An ID without an address lost it to another member.
func (p *picture) replaced(id string) bool {
	address := p.addressOf(id)
	for _, m := range p.members {
		if m.Address == address {
			o, ok := p.answers(m)
			return ok && o.self.id != id
		}
	}
	return true
}
