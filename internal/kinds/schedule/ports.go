package schedule

import (
	"fmt"
	"maps"
	"slices"

	"devctl/api"
)

// reservePublished keeps the ports that services publish from the instances. The proxies listen there on all addresses.
func (p *Schedule) reservePublished(current []api.Assignment) {
	tcp, udp := api.PublishedPorts(p.d.Services)
	p.published = map[int]bool{}
	for _, port := range slices.Concat(tcp, udp) {
		p.taken[port], p.published[port] = true, true
	}
	for _, a := range current {
		if a.Instance == nil {
			continue
		}
		for _, port := range a.Instance.Listens { // it stays published until this instance ends
			p.taken[port.Published] = true
		}
	}
}

// portsOf returns a port of the node for each port of a service: the one that it had, or a new one. An instance gives up a port
// that a service now publishes. A copy of a Redis server does not, because Sentinels know it by its port.
func (p *Schedule) portsOf(i *Instance, ports []api.ServicePort, had map[int]int, take func() int) map[int]int {
	out := map[int]int{}
	for _, port := range ports {
		switch old := had[port.Target]; {
		case out[port.Target] > 0:
		case old > 0 && (!p.published[old] || i.Server != nil):
			out[port.Target] = old
		default:
			out[port.Target] = take()
		}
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

// PortObstacles returns the published ports that Redis servers on request already use, one sentence each.
func PortObstacles(d api.Deployment, current []api.Assignment) (out []string) {
	users := map[int]string{}
	for _, s := range d.Servers {
		users[s.Port] = s.Name
	}
	for _, a := range current {
		for _, port := range NodePorts(a) {
			if api.IsRedisServer(a.Service) {
				users[port] = api.ServerOf(a.Service)
			}
		}
	}
	for _, s := range d.Services {
		for _, port := range s.Ports {
			if user := users[port.Published]; user != "" && port.Published > 0 {
				out = append(out, fmt.Sprintf("%s publishes port %d, which Redis server %s uses (choose another port, or run `devctl redis delete %[3]s`)", s.Name, port.Published, user))
			}
		}
	}
	return out
}
