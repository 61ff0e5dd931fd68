package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/redis"
)

// Slots move between shards, so they do not say which shard a primary belongs to. Its place does.

// shardOf returns the shard of an ID, or 0 if neither its address nor a replica is left.
func (p *picture) shardOf(id string) int {
	if m, answers := p.byID[id]; answers {
		return m.Shard
	}
	if followers := p.followers(id); len(followers) > 0 {
		return followers[0].Shard
	}
	address := p.addressOf(id)
	for shard := 1; shard <= api.MaxShards; shard++ {
		if strings.HasSuffix(address, fmt.Sprint(":", api.RedisPort(shard))) {
			return shard
		}
	}
	return 0
}

// findHeads returns the ID of each shard's primary.
func (p *picture) findHeads() map[int]string {
	heads := map[int]string{}
	var traceless []string
	for _, id := range slices.Sorted(maps.Keys(p.owned)) {
		if shard := p.shardOf(id); shard == 0 {
			traceless = append(traceless, id)
		} else if heads[shard] == "" || p.outranks(id, heads[shard]) {
			heads[shard] = id
		}
	}
	slices.SortFunc(traceless, func(a, b string) int { return cmp.Compare(p.owned[a][0].first, p.owned[b][0].first) })
	for shard := 1; shard <= p.shards(); shard++ {
		switch {
		case heads[shard] != "":
		case p.assigned() < redis.SlotCount && p.unowned(shardRange(shard, p.shards())): // the cluster is being formed
		case len(traceless) > 0:
			heads[shard] = traceless[0]
			traceless = traceless[1:]
		default:
			heads[shard] = p.headWithoutSlots(shard, heads)
		}
	}
	return heads
}

// outranks compares two owners in one shard. There are two if a primary got slots and failed before its replica heard of them.
func (p *picture) outranks(id, other string) bool {
	if p.claims(id) != p.claims(other) {
		return p.claims(id)
	}
	return countSlots(p.owned[id]) > countSlots(p.owned[other])
}

// claims reports whether a member with the ID answers, and sees itself as a primary with slots.
func (p *picture) claims(id string) bool { return p.seen[p.byID[id].Address].owns() }

// assigned returns how many slots have an owner.
func (p *picture) assigned() (slots int) {
	for _, ranges := range p.owned {
		slots += countSlots(ranges)
	}
	return slots
}

// unowned reports whether no slot of the range has an owner.
func (p *picture) unowned(r slotRange) bool {
	for _, ranges := range p.owned {
		if overlap(ranges, []slotRange{r}) {
			return false
		}
	}
	return true
}

// headWithoutSlots returns the ID of the primary of a new or an emptied shard, or "" if it is too early to choose one. The shard may have
// keys of its first slot. others are the primaries so far.
func (p *picture) headWithoutSlots(shard int, others map[int]string) string {
	var candidates []Member
	followed := ""
	members := p.shard(shard)
	for _, m := range members {
		switch o, answers := p.answers(m); {
		case !answers:
		case o.self.primary && o.keys > 0:
			return o.self.id
		case o.self.primary:
			candidates = append(candidates, m)
		case p.shardOf(o.self.primaryID) == shard && (o.keys > 0 || !p.vanished(o.self.primaryID)):
			followed = o.self.primaryID
		}
	}
	if followed != "" || len(candidates) == 0 || !p.blank(shard) || p.understaffed(shard) {
		return followed
	}
	primaries := map[int]Member{}
	for other, id := range others {
		primaries[other] = p.byID[id]
	}
	zones, nodes := crowds(primaries)
	best := slices.MinFunc(candidates, func(a, b Member) int {
		return cmp.Or(cmp.Compare(zones[a.Zone], zones[b.Zone]), cmp.Compare(nodes[a.Node], nodes[b.Node]))
	})
	return p.seen[best.Address].self.id
}

// understaffed reports whether a shard of the spec still waits for members.
func (p *picture) understaffed(shard int) bool {
	return shard <= p.spec.Shards && len(p.shard(shard)) <= p.spec.Replicas
}

// promote replaces a primary without slots that is gone for good. Redis holds no election for it.
func (p *picture) promote() []step {
	var steps []step
	for shard := 1; shard <= p.shards(); shard++ {
		head, ok := p.primaryOf(shard)
		if !ok || len(head.slots) > 0 || !p.vanished(head.id) || len(p.silentMembers(shard)) > 0 {
			continue
		}
		if copies := slices.DeleteFunc(p.followers(head.id), func(m Member) bool { return !p.seen[m.Address].open }); len(copies) > 0 {
			best := slices.MaxFunc(copies, func(a, b Member) int { return cmp.Compare(p.seen[a.Address].offset, p.seen[b.Address].offset) })
			steps = append(steps, step{best.Address, redis.Command{"CLUSTER", "FAILOVER", "TAKEOVER"}, fmt.Sprintf("tell %s to take over shard %d, which has no slots yet", best, shard)})
		}
	}
	return steps
}

// strayOwners describes the owners of slots that are not the primary of a shard.
func (p *picture) strayOwners() []string {
	var out []string
	for _, id := range slices.Sorted(maps.Keys(p.owned)) {
		if shard := p.shardOf(id); shard > p.shards() || !slices.Contains(slices.Collect(maps.Values(p.heads)), id) {
			out = append(out, fmt.Sprintf("slots %s belong to %s, which is not the primary of any of the %d shards", formatSlots(p.owned[id]), p.at(p.addressOf(id)), p.shards()))
		}
	}
	return out
}

// setAside takes the members of surplus shards out of the picture once the other shards have all slots. Otherwise they would
// be joined again after they have left.
func (p *picture) setAside() {
	kept := 0
	for shard := 1; shard <= p.spec.Shards; shard++ {
		kept += countSlots(p.owned[p.heads[shard]])
	}
	first := slices.IndexFunc(p.members, func(m Member) bool { return m.Shard > p.spec.Shards })
	if _, open := p.openBatch(); first < 0 || kept < redis.SlotCount || open {
		return
	}
	p.surplus = p.members[first:]
	p.members = p.members[:first]
	maps.DeleteFunc(p.byID, func(_ string, m Member) bool { return m.Shard > p.spec.Shards })
}

// reclaim gives a primary a new epoch if a member that was away has missed that it got slots. Redis 7.0 only corrects this if the new owner
// has a higher epoch than the old one.
func (p *picture) reclaim() []step {
	if _, open := p.openBatch(); open || p.missed() {
		return nil
	}
	for _, n := range p.news() {
		owner := p.seen[n.from.Address].self
		mistaken := func(old node) bool {
			return old.id != owner.id && old.epoch > owner.epoch && p.claims(old.id) && overlap(old.slots, owner.slots)
		}
		if slices.Equal(p.owned[owner.id], owner.slots) && slices.ContainsFunc(p.seen[n.to.Address].nodes, mistaken) {
			return []step{{n.from.Address, redis.Command{"CLUSTER", "BUMPEPOCH"}, fmt.Sprintf("tell %s which slots have moved to %s", n.to, n.from)}}
		}
	}
	return nil
}

// overlap reports whether two sets of ranges have a slot in common.
func overlap(some, others []slotRange) bool {
	return slices.ContainsFunc(some, func(r slotRange) bool {
		return slices.ContainsFunc(others, func(o slotRange) bool { return o.first <= r.last && r.first <= o.last })
	})
}
