package stacks

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
)

// places says where the zones and nodes of an existing stack are. Only AWS needs it: there, each zone has its own part
// of the network, and a node cannot take its address to another zone. It is empty for a new stack.
type places struct {
	parts  map[string]int    // number of each zone's part
	zones  map[string]string // zones of nodes
	moving []string          // nodes that may change their zone
}

// Keep makes the spec keep the zones and nodes of an existing stack where they are. ranges are the ranges of its zones,
// and addresses those of its nodes.
//
// A node keeps its zone even if the spec no longer lists it. Only the nodes in moving go where the spec wants them.
func (s *Spec) Keep(ranges, addresses map[string]string, moving []string) {
	s.places = places{parts: map[string]int{}, zones: map[string]string{}, moving: moving}
	plan := s.plan()
	for part := range 1 << plan.zoneBits {
		for zone, cidr := range ranges {
			if plan.zone(part).String() != cidr { // none matches if the whole network changes
				continue
			}
			s.places.parts[zone] = part
			for node, address := range addresses {
				if ip, err := netip.ParseAddr(address); err == nil && plan.zone(part).Contains(ip) {
					s.places.zones[node] = zone
				}
			}
		}
	}
}

// Displaced returns the nodes that Keep leaves in zones that the spec no longer lists.
func (s *Spec) Displaced() (names []string) {
	for _, node := range s.Identities() {
		if s.places.zones[node.Name] != "" && !slices.Contains(s.Network.Zones, node.Zone) {
			names = append(names, node.Name)
		}
	}
	return names
}

// zoneLeaves reports whether the stack has a zone that the spec no longer lists.
func (s *Spec) zoneLeaves() bool {
	return len(lists.Without(slices.Collect(maps.Keys(s.places.parts)), s.Network.Zones)) > 0
}

// parts returns the number of each zone's part of the network. A new zone gets the first free part.
func (s *Spec) parts() map[string]int {
	parts := map[string]int{}
	maps.Copy(parts, s.places.parts)
	for _, zone := range s.Network.Zones {
		if _, known := parts[zone]; !known {
			taken := slices.Sorted(maps.Values(parts))
			free := 0
			for slices.Contains(taken, free) {
				free++
			}
			parts[zone] = free
		}
	}
	return parts
}

// zonesOf returns the zones of a role's nodes, in slot order. A node without a zone gets the one with the fewest nodes of
// the role. A new stack therefore uses its zones in turn.
func (s *Spec) zonesOf(role api.Role, size int) []string {
	zones, nodes := make([]string, size), map[string]int{}
	for i := range zones {
		if name := NodeName(role, i); !slices.Contains(s.places.moving, name) {
			zones[i] = s.places.zones[name]
			nodes[zones[i]]++
		}
	}

	for i := range zones {
		if zones[i] != "" {
			continue
		}
		now := s.places.zones[NodeName(role, i)]
		zones[i] = slices.MinFunc(s.Network.Zones, func(a, b string) int {
			switch {
			case nodes[a] != nodes[b]:
				return nodes[a] - nodes[b]
			case a == now:
				return -1
			case b == now:
				return 1
			}
			return 0
		})
		nodes[zones[i]]++
	}
	return zones
}

// SlotNames returns the names of the main and data nodes, with those that only run on demand.
func (s *Spec) SlotNames() []string {
	slots := slices.Concat(s.Group(api.RoleMain), s.Slots(api.RoleData))
	return lists.Map(slots, func(node api.Identity) string { return node.Name })
}

// NodeName returns the name of the node in a role's i-th slot, counted from 0.
func NodeName(role api.Role, i int) string { return fmt.Sprintf("%s-%d", role, i+1) }
