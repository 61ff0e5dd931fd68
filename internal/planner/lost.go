package planner

import (
	"slices"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/units"
)

// OnLost reports whether a unit is on a lost node.
func (o Observed) OnLost(a api.Assignment) bool { return slices.Contains(o.Lost, a.Node) }

// Split separates the operations that the stack can finish now from those that wait for a lost node.
func Split(ops []Operation, current []api.Assignment, now Observed) (possible, postponed []Operation) {
	if len(now.Lost) == 0 {
		return ops, nil
	}
	r := newRound(ops, current, now)
	for _, op := range ops {
		if r.postpones(op) {
			postponed = append(postponed, op)
		} else {
			possible = append(possible, op)
		}
	}
	return possible, postponed
}

// postpones reports whether an operation is on a lost node, or is not safe without one.
func (r *round) postpones(op Operation) bool {
	a := op.Assignment
	switch {
	case len(r.now.Lost) == 0, op.Notes():
		return false
	case slices.ContainsFunc(r.predecessors(op), r.now.OnLost), r.unfenced(a.Service):
		return true
	case r.now.OnLost(a):
		return op.Kind == Put || !stateless(a)
	case units.IsImage(a.Unit): // it stays as long as the unit that needs it
		return op.Kind == Delete && r.needed[refOf(a)]
	}
	return r.pinned[kinds.ServiceOf(a)] && !op.Creates() && !r.reloads(op) && !r.now.down(a)
}

// reroutesLost reports whether an operation only gives new routes to the proxy of a lost node. That proxy may still have clients.
// When its node learns that an instance has moved, it must also learn where to.
func (r *round) reroutesLost(op Operation) bool {
	a := op.Assignment
	old, exists := r.assigned[refOf(a)]
	routes := a.Service == api.ServiceProxy || a.Service == api.ServiceRelay
	return op.Kind == Put && routes && r.now.OnLost(a) && exists && old.Text == a.Text
}

// awaitsSuccessor reports whether an operation ends an instance on a lost node whose successor is not ready yet. It may
// still serve, if only the heartbeats fail.
func (r *round) awaitsSuccessor(op Operation) bool {
	if op.Kind != Delete || !r.now.OnLost(op.Assignment) || !fromCompose(op.Assignment) || op.alone() {
		return false
	}
	versions := r.versionsOf(op.Assignment)
	return versions.anyOperation(func(o Operation) bool { return o.succeeds(op) && r.now.Live[o.Assignment.Node] }) ||
		versions.anyCurrent(func(a api.Assignment) bool {
			u := r.now.Units[a.Node][a.Unit]
			return r.now.Live[a.Node] && !r.deletes(a) && !u.Ready() && !u.Failed()
		})
}

// skips reports whether an instance starts without a service that it depends on. It does if that service waits for a
// lost node, or if the instance only leaves one. It would also start without it after a reboot.
func (r *round) skips(op Operation, d api.Dependency) bool {
	moves := len(r.now.Lost) > 0 && !slices.Contains(r.now.Changed, op.Assignment.Service)
	return !op.Assignment.Once() && (moves || r.pinned[d.Service])
}

func stateless(a api.Assignment) bool { return a.Instance != nil && len(a.Instance.Volumes) == 0 }
