package cluster

import "slices"

// firstPrimaries chooses the first primary of each shard for a new cluster. It puts as few as possible into one zone,
// so that a majority remains to elect new ones if a zone is lost. Then it puts as few as possible on one node.
// Afterwards Redis decides which members are primaries.
func firstPrimaries(members []Member) map[int]Member {
	shards := map[int][]Member{}
	zones := map[string]bool{}
	nodes := map[string]bool{}
	var order []int
	for _, m := range members {
		if _, ok := shards[m.Shard]; !ok {
			order = append(order, m.Shard)
		}
		shards[m.Shard] = append(shards[m.Shard], m)
		zones[m.Zone] = true
		nodes[m.Node] = true
	}
	atLeast := func(places int) int { return (len(order) + places - 1) / max(places, 1) } // in the fullest of the places
	for perZone := atLeast(len(zones)); perZone <= len(order); perZone++ {
		for perNode := atLeast(len(nodes)); perNode <= perZone; perNode++ {
			c := choice{shards: shards, perZone: perZone, perNode: perNode, chosen: map[int]Member{}}
			if !slices.ContainsFunc(order, func(shard int) bool { return !c.place(shard, map[int]bool{}) }) {
				return c.chosen
			}
		}
	}
	return nil
}

// choice is an unfinished choice with at most perZone primaries in a zone and perNode on a node.
type choice struct {
	shards           map[int][]Member
	perZone, perNode int
	chosen           map[int]Member // by shard
}

// place chooses a member of the shard. If needed, it changes the choice for other shards, except for those in tried.
func (c choice) place(shard int, tried map[int]bool) bool {
	tried[shard] = true
	for _, m := range c.shards[shard] {
		node, zone := c.inTheWay(m)
		if len(node) < c.perNode && len(zone) < c.perZone {
			c.chosen[shard] = m
			return true
		}
		blocking := zone
		if len(node) >= c.perNode {
			blocking = node
		}
		for _, other := range blocking {
			if tried[other] {
				continue
			}
			before := c.chosen[other]
			c.chosen[shard] = m // reserve the place, so that the other shard does not choose it again
			delete(c.chosen, other)
			if node, zone := c.inTheWay(m); len(node) <= c.perNode && len(zone) <= c.perZone && c.place(other, tried) {
				return true
			}
			delete(c.chosen, shard)
			c.chosen[other] = before
		}
	}
	return false
}

// inTheWay returns the shards whose chosen member is on the same node, and those whose member is in the same zone.
func (c choice) inTheWay(m Member) (node, zone []int) {
	for shard, chosen := range c.chosen {
		if chosen.Zone == m.Zone {
			zone = append(zone, shard)
			if chosen.Node == m.Node {
				node = append(node, shard)
			}
		}
	}
	slices.Sort(node)
	slices.Sort(zone)
	return node, zone
}
