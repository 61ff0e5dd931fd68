package kind

import "slices"

// Addresses returns those of the live nodes to which a unit is assigned. The nodes on which it is ready come first.
func (s State) Addresses(unit string) []string {
	var ready, others []string
	for _, a := range s.Assignments {
		if a.Unit != unit {
			continue
		}
		if n, live := s.Node(a.Node); live && s.Units[a.Node][unit].Ready() {
			ready = append(ready, n.Address)
		} else if live {
			others = append(others, n.Address)
		}
	}
	return slices.Concat(ready, others)
}
