package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/lists"
)

// An election needs a majority of the primaries. If half of them are gone for good, there will never be one again, so replicas take
// over without votes. The votes would have made sure that a shard gets only one primary. The controllers must see that for themselves,
// and no time limit replaces it.

// canElect reports whether a majority of the primaries responds.
func (p *picture) canElect() bool {
	alive, all := p.voters()
	return alive*2 > all
}

// takeoverObstacle returns what must happen before the replica may take over from its primary while no election is possible. It
// returns "" if the replica may do so now.
func (p *picture) takeoverObstacle(replica Member, from primary) string {
	// A silent primary of any shard may still take writes, because it can count those that vanished as reachable. The new majority
	// would replace it.
	alive, all := p.voters()
	gone := lists.Count(slices.Collect(maps.Keys(p.owned)), p.vanished) // they can never vote again
	if alive+gone < all || !p.vanished(from.id) {
		if gone*2 < all {
			return fmt.Sprintf("a majority of the primaries is back (%d of %d respond)", alive, all)
		}
		return fmt.Sprintf("every primary is back or was replaced (%d of %d may only be cut off)", all-alive-gone, all)
	}
	if silent := p.silentMembers(replica.Shard); len(silent) > 0 { // one of them may have been elected
		return "you bring back or replace " + strings.Join(silent, " and ")
	}
	for _, m := range p.shard(replica.Shard) {
		switch o := p.seen[m.Address]; {
		case o.owns():
			return fmt.Sprintf("%s no longer acts as a primary", m)
		case o.keys > 0 && !o.open && !m.Reduced:
			return fmt.Sprintf("the agent of %s has checked its copy, which may be better", m)
		}
	}
	for _, o := range p.seen {
		if o.node(from.id).epoch > p.seen[replica.Address].epoch { // the old primary would keep its slots
			return "it knows the current epoch"
		}
	}
	return ""
}

// hasMemberAt reports whether a member is expected at the address.
func (p *picture) hasMemberAt(address string) bool {
	return slices.ContainsFunc(p.members, func(m Member) bool { return m.Address == address })
}

// trackMoves records the members' addresses, and returns the old addresses of those that now answer at another one. A node only gets
// another address after its machine was deleted. A node that has left the spec is different: its machine is deleted last.
func (k *Keeper) trackMoves(p *picture, now time.Time) map[string]bool {
	if k.places == nil || now.Sub(k.looked) > longestGap { // another node may have had an address meanwhile
		k.places = map[string]Member{}
	}
	for _, m := range p.members {
		k.places[m.Address] = m
	}
	moved := map[string]bool{}
	for address, was := range k.places {
		moved[address] = !p.hasMemberAt(address) && slices.ContainsFunc(p.shard(was.Shard), func(m Member) bool {
			_, answers := p.answers(m)
			return answers && m.Node == was.Node
		})
	}
	return moved
}
