package kind

import (
	"cmp"
	"net"
	"slices"
	"strconv"

	"devctl/api"
)

// Addresses returns those of the live nodes to which a unit is assigned. The nodes on which it is ready come first, and among these
// the one that has run longest.
func (s State) Addresses(unit string) (out []string) {
	var hosts Nodes
	for _, a := range s.Assignments {
		if a.Unit != unit {
			continue
		}
		if n, live := s.Node(a.Node); live {
			hosts = append(hosts, n)
		}
	}
	ready := func(n api.NodeRecord) int { return Bit(s.Units[n.Name][unit].Ready()) }
	slices.SortStableFunc(hosts, func(a, b api.NodeRecord) int { return cmp.Or(ready(b)-ready(a), a.Started.Compare(b.Started)) })
	for _, n := range hosts {
		out = append(out, n.Address)
	}
	return out
}

// HostPort returns host:port.
func HostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
