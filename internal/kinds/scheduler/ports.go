package scheduler

import (
	"maps"
	"slices"

	"devctl/api"
)

// reservePublished keeps the ports that services publish from the instances. The proxies listen there on all addresses.
func (p *Schedule) reservePublished(current []api.Assignment) {
	tcp, udp := api.PublishedPorts(p.d.Services)
	p.published = map[int]bool{}
	for _, port := range slices.Concat(tcp, udp) {
		p.users[nodePort{port: port}], p.published[port] = api.ServiceProxy, true
	}
	for _, a := range current {
		if a.Instance == nil {
			continue
		}
		for _, port := range a.Instance.Listens { // it stays published until this instance ends
			p.users[nodePort{port: port.Published}] = api.ServiceProxy
		}
	}
}

// nodePort is a port of one node. Without a node, it is a port that all nodes use.
type nodePort struct {
	node string
	port int
}

// takePort takes a port for an instance. It moves next by steps of 1 or -1 to one that no node uses. While old and new
// versions of thousands of instances exist, there may be none. It then takes one that only other nodes use.
func (p *Schedule) takePort(i *Instance, next *int, step int) int {
	for p.taken[*next] || p.users[nodePort{port: *next}] != "" {
		*next += step
	}
	port := *next
	if port < api.FirstInstancePort || port > api.LastInstancePort {
		for port = api.FirstInstancePort; p.users[nodePort{i.Node.Name, port}] != "" || p.users[nodePort{port: port}] != ""; {
			port++
		}
	}
	p.taken[port] = true
	return port
}

// portsOf returns a port of the node for each port of a service: the one that it had, or a new one. An instance gives up a port
// that a service now publishes. A copy of a server does not, because failovers know it by its port.
func (p *Schedule) portsOf(i *Instance, ports []api.ServicePort, had map[int]int, take func() int) map[int]int {
	out, name := map[int]int{}, i.Name()
	for _, port := range ports {
		old := had[port.Target]
		switch user := p.users[nodePort{i.Node.Name, old}]; { // it may have moved
		case out[port.Target] > 0:
		case old > 0 && (!p.published[old] || i.Server != nil) && (user == "" || user == name):
			out[port.Target] = old
		default:
			out[port.Target] = take()
		}
		p.users[nodePort{i.Node.Name, out[port.Target]}] = name
	}
	return out
}

// NodePorts returns the TCP ports of its node that lead to an assignment.
func NodePorts(a api.Assignment) []int {
	if a.Instance == nil {
		return nil
	}
	return slices.AppendSeq(slices.Collect(maps.Values(a.Instance.Ports)), maps.Values(a.Instance.ReadyPorts))
}
