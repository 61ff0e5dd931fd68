package stacks

import "devctl/api"

// cloudReserved is how many addresses of a subnet a cloud keeps for itself at least.
const cloudReserved = 3

// validateSize checks that the controllers can manage the nodes, and that a cloud has addresses for the workers. It counts the
// nodes that always run: a stack works although it cannot reach its maximum.
func (l *loader) validateSize() {
	if len(l.problems) > 0 {
		return
	}
	nodes, plan := l.spec.Nodes, l.spec.plan()
	room := 1<<(32-plan.Bits()) - cloudReserved - nodes.Main.Count - nodes.Data.Count
	if plan.zoneBits > 0 { // the upper half of each zone, without its broadcast address
		room = len(l.spec.Network.Zones) * (1<<(32-plan.zone(0).slots().Bits()) - 1)
	}
	switch excess := l.spec.Size() + len(l.spec.Spares()) - api.MaxNodes; {
	case excess > 0:
		l.invalid("devctl:nodes.data.count", nodes.Data.Count, "must be at most %d: a stack has at most %d nodes", nodes.Data.Count-excess, api.MaxNodes)
	case l.spec.cloud() && nodes.Worker.Min > room:
		l.invalid("devctl:nodes.worker.min", nodes.Worker.Min, "must be at most %d, the number of addresses for workers in devctl:network.cidr %s", room, plan)
	}
}
