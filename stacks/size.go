package stacks

import "devctl/api"

// cloudReserved is how many addresses of a subnet a cloud keeps for itself at least.
const cloudReserved = 3

// CheckSize checks that the controllers can manage the nodes, and that a cloud has addresses for the workers. It counts the
// nodes that always run: a stack works although it cannot reach its maximum.
// A stack of an earlier release may be larger, so Parse accepts it, and only growth beyond running is refused. That is nil for a new stack.
func (s *Spec) CheckSize(running *api.Deployment) error {
	var listed, elastic int
	if running != nil {
		if listed = len(running.Nodes) + len(running.Spares); running.Workers != nil {
			elastic = running.Workers.Min
		}
	}

	l := loader{spec: s}
	nodes, plan := s.Nodes, s.plan()
	room := 1<<(32-plan.Bits()) - cloudReserved - nodes.Main.Count - nodes.Data.Count
	if plan.zoneBits > 0 { // the upper half of each zone, without its broadcast address
		room = len(s.Network.Zones) * (1<<(32-plan.zone(0).slots().Bits()) - 1)
	}

	switch excess := s.Size() + len(s.Spares()) - max(api.MaxNodes, listed+elastic); {
	case excess > 0:
		l.invalid("devctl:nodes.data.count", nodes.Data.Count, "must be at most %d: a stack has at most %d nodes", nodes.Data.Count-excess, api.MaxNodes)
	case l.spec.Facts().ElasticWorkers && nodes.Worker.Min > max(room, elastic):
		l.invalid("devctl:nodes.worker.min", nodes.Worker.Min, "must be at most %d, the number of addresses for workers in devctl:network.cidr %s", room, plan)
	default:
		return nil
	}
	return newSpecError(l.problems)
}
