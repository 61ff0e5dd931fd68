package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/redis"
)

// status returns the current status of the cluster. The state is:
//
//   - none: there are no members.
//   - forming: some slots have no owner yet, or the primaries do not serve yet. Nothing is broken.
//   - ok: all slots are served.
//   - fail: anything else.
//
// Replicas that are not in sync do not change the state.
func (p *picture) status() api.RedisStatus {
	out := api.RedisStatus{State: "none", Shards: []api.ShardStatus{}}
	if len(p.members) == 0 {
		return out
	}
	lost := len(p.strayOwners()) > 0
	for shard := 1; p.formed && shard <= p.shards(); shard++ {
		s, alive := p.shardStatus(shard)
		lost = lost || !alive
		out.Shards = append(out.Shards, s)
		out.Replicas += lists.Count(s.Replicas, func(r api.ShardMember) bool { return r.InSync })
	}
	out.SlotsAssigned = p.assigned()
	out.Resharding = p.resharding()
	out.Primaries = lists.Count(p.members, func(m Member) bool { return p.seen[m.Address].owns() })
	out.State = p.state(out.SlotsAssigned, lost)
	out.Problems = slices.Concat(p.blockers(), p.memberProblems(), p.shardProblems(), p.disagreements(), p.reshardProblems())
	if from, to, ok := p.lopsided(); ok {
		out.Problems = append(out.Problems, fmt.Sprintf("too many primaries are on %s or in its zone; %s takes over shard %d", from.Node, to, to.Shard))
	}
	return out
}

func (p *picture) state(slots int, lost bool) string {
	switch {
	case lost || p.formed && len(p.blockers()) > 0:
		return "fail"
	case slots < redis.SlotCount:
		return "forming"
	}
	agreed := true
	suspected := false
	for _, m := range p.members {
		o, ok := p.answers(m)
		if !ok {
			suspected = true
			continue
		}
		agreed = agreed && (o.state == "ok" || len(o.self.slots) == 0)
		suspected = suspected || slices.ContainsFunc(o.nodes, func(n node) bool { return n.failing })
	}
	switch {
	case agreed:
		return "ok"
	case suspected:
		return "fail"
	default:
		return "forming" // primaries wait a moment before they serve
	}
}

// shardStatus describes one shard. alive is false if its owner is gone.
func (p *picture) shardStatus(shard int) (s api.ShardStatus, alive bool) {
	s.Replicas = []api.ShardMember{}
	owner, ok := p.primaryOf(shard)
	if ok {
		s.Slots = formatSlots(owner.slots)
		s.Primary = api.ShardMember{Address: owner.address, InSync: owner.alive && p.seen[owner.address].open}
		for _, m := range p.members {
			if m.Address == owner.address {
				s.Primary.Node = m.Node
				s.Primary.Zone = m.Zone
			}
		}
	}
	for _, m := range p.shard(shard) {
		if ok && m.Address == owner.address && (owner.alive || len(p.followers(owner.id)) > 0) {
			continue
		}
		s.Replicas = append(s.Replicas, api.ShardMember{Node: m.Node, Zone: m.Zone, Address: m.Address, InSync: p.inSync(m, owner)})
	}
	return s, len(owner.slots) == 0 || owner.alive
}

// inSync reports whether the member is a replica that could take over and then serve copies.
func (p *picture) inSync(m Member, of primary) bool {
	return p.caughtUp(m, of) && p.seen[m.Address].open
}

// caughtUp reports whether the member is a replica of a live primary and has all of its keys. Every primary must also
// know which primary it replicates. Otherwise it would get no votes.
func (p *picture) caughtUp(m Member, of primary) bool {
	o, ok := p.answers(m)
	if !ok || !of.alive || o.self.primary || o.self.primaryID != of.id || !o.linkUp {
		return false
	}
	for _, voter := range p.seen {
		if !voter.mayElect(o.self) {
			return false
		}
	}
	return true
}

// memberProblems returns the problems of single members.
func (p *picture) memberProblems() []string {
	if !p.formed {
		return nil
	}

	var out []string
	joined := p.joined()
	for _, member := range p.members {
		seen, answers := p.answers(member)
		target, owned := p.primaryOf(member.Shard)
		if seen.stuck != "" {
			out = append(out, p.stuck(member, seen))
		}

		switch {
		case !answers:
			out = append(out, fmt.Sprintf("%s does not respond: %v", member, p.silent[member.Address]))
		case !slices.Contains(joined, member) && seen.keys > 0:
			out = append(out, fmt.Sprintf("%s has %d keys but is not in the cluster; devctl does not change it", member, seen.keys))
		case !slices.Contains(joined, member):
			out = append(out, fmt.Sprintf("%s has not joined the cluster yet", member))
		case owned && target.id == seen.self.id && target.alive && !seen.open && member.Reduced:
			out = append(out, p.reduced(member, target))
		case !owned || !target.alive || target.id == seen.self.id:
		case seen.self.primary && seen.keys > 0:
			out = append(out, fmt.Sprintf("%s is a second primary next to %s and has %d keys; devctl does not change it", member, target.member, seen.keys))
		case seen.keys > 0 && target.keys == 0 && !p.inSync(member, target):
			out = append(out, fmt.Sprintf("%s has %d keys, but its primary %s has none; nothing is changed", member, seen.keys, target.member))
		case !p.inSync(member, target):
			out = append(out, fmt.Sprintf("%s is not in sync with %s yet", member, target.member))
		}
	}
	return out
}

// reduced describes what happens to a shard whose primary came back with less data than before.
func (p *picture) reduced(m Member, owner primary) string {
	what := fmt.Sprintf("%s came back with less data than before", m)
	if next, ok := p.successor(m.Shard, owner); ok {
		return what + fmt.Sprintf("; %s takes over shard %d", next, m.Shard)
	}
	if silent := p.silentMembers(m.Shard); len(silent) > 0 {
		return what + fmt.Sprintf("; bring back %s, which may have all data", strings.Join(silent, " or "))
	}
	if copies := p.copies(owner.id); len(copies) > 0 {
		return what + fmt.Sprintf("; only %s has a copy, and it may be older: to use it, run CLUSTER FAILOVER TAKEOVER there", copies[0])
	}
	return what
}

// stuck describes a member that cannot write its log, and what happens to its shard.
func (p *picture) stuck(m Member, o observation) string {
	what := fmt.Sprintf("%s cannot write its log: %s", m, o.stuck)
	owner, ok := p.primaryOf(m.Shard)
	if !ok || owner.id != o.self.id {
		return what
	}
	if to, ok := p.relief(m.Shard, owner); ok {
		return what + fmt.Sprintf("; %s takes over shard %d", to, m.Shard)
	}
	return what + fmt.Sprintf("; shard %d rejects writes: no replica in sync can take over", m.Shard)
}

// shardProblems returns the shards without a working primary, and what has to happen.
func (p *picture) shardProblems() []string {
	out := p.strayOwners()
	for shard := 1; p.formed && shard <= p.shards(); shard++ {
		owner, ok := p.primaryOf(shard)
		switch {
		case len(owner.slots) == 0 && !owner.alive && p.assigned() == redis.SlotCount:
			out = append(out, fmt.Sprintf("shard %d has no slots, and waits until all of its members respond", shard))
		case !ok:
			out = append(out, fmt.Sprintf("shard %d (slots %s) has no primary yet; one is chosen when all members respond and those of the shard are empty",
				shard, shardRange(shard, p.shards())))
		case !owner.alive:
			out = append(out, p.outage(shard, owner))
		}
	}
	return out
}

// outage describes how a shard without a working primary gets a new one.
func (p *picture) outage(shard int, owner primary) string {
	cause := p.at(owner.address) + " is gone"
	switch {
	case p.isBusy(owner):
		cause = p.at(owner.address) + " is busy"
	case p.vanished(owner.id):
		cause = fmt.Sprintf("%.8s was replaced by an empty member", owner.id)
	}
	what := fmt.Sprintf("shard %d (slots %s): its primary %s", shard, formatSlots(owner.slots), cause)
	if p.isBusy(owner) && p.past.missed[owner.id] < redis.BusyLimit {
		return what + fmt.Sprintf(", and keeps its role for %v", redis.BusyLimit)
	}

	silent := p.silentMembers(shard)
	copies := p.copies(owner.id)
	if len(copies) == 0 {
		return what + p.withoutCopy(owner, silent)
	}
	if obstacle := p.takeoverObstacle(copies[0], owner); obstacle != "" && !p.canElect() {
		what += fmt.Sprintf("; %s can take over once %s", copies[0], obstacle)
		if !p.vanished(owner.id) && !p.hasMemberAt(owner.address) {
			what += "; if the primary's machine no longer exists, run CLUSTER FAILOVER TAKEOVER on the replica"
		}
		return what
	}

	next, chosen := p.successor(shard, owner)
	switch {
	case chosen && next.wait <= 0:
		return what + fmt.Sprintf("; %s has its keys and takes over now", next)
	case !chosen || next.lag == "" && !p.vanished(owner.id):
		return what + fmt.Sprintf("; %s is about to take over", copies[0])
	default:
		absent := cmp.Or(strings.Join(silent, " or "), "it")
		why := cmp.Or(next.lag, "others may have a better copy")
		return what + fmt.Sprintf("; bring back %s, or %s takes over after %v without a primary: %s",
			absent, next, seconds(p.spec.MaxWait), why)
	}
}

// withoutCopy describes what is left to do for a shard if no answering member has a complete copy.
func (p *picture) withoutCopy(owner primary, silent []string) string {
	followers := p.followers(owner.id)
	i := slices.IndexFunc(followers, func(m Member) bool { return p.seen[m.Address].open })
	switch {
	case i >= 0:
		return fmt.Sprintf("; %s has its keys but does not know its slots: it cannot take over by itself", followers[i])
	case len(silent) > 0:
		return fmt.Sprintf(", and no member that responds has a complete copy: bring back %s", strings.Join(silent, " or "))
	default:
		return ", and no member has a complete copy: its keys are lost, and its slots are not served until you repair the shard"
	}
}

// silentMembers returns the members of a shard that do not respond.
func (p *picture) silentMembers(shard int) []string {
	var out []string
	for _, m := range p.shard(shard) {
		if _, ok := p.answers(m); !ok {
			out = append(out, m.String())
		}
	}
	return out
}
