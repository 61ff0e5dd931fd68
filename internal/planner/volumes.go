package planner

import (
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/units"
)

// A deleted assignment does not show when its container has stopped. So an instance with a volume is halted first: it gets a version
// that cannot start. When its node reports that this version does not run, the instance takes no more writes.

// stopFirst returns the operations that may run without two copies of a service's data taking writes. It replaces the others with
// halts of the instances that they wait for. due are those among all operations for which everything else is ready.
func (r *round) stopFirst(due []Operation) []Operation {
	now := r.now
	halted := map[ref]bool{}
	var out, halts []Operation
	for _, op := range due {
		running := slices.DeleteFunc(r.predecessors(op), func(a api.Assignment) bool {
			return now.stopped(a) || !now.Live[a.Node] && !r.inStack(a.Node)
		})
		if len(running) == 0 {
			out = append(out, op)
			continue
		}

		silent := func(a api.Assignment) bool { return !now.Live[a.Node] }
		if silent(op.Assignment) || !r.routed || slices.ContainsFunc(running, silent) {
			continue // a halt would only begin the outage early
		}
		for _, a := range running {
			if !halted[refOf(a)] && !units.IsHalted(a.Text) {
				halts = append(halts, halt(a))
				halted[refOf(a)] = true
			}
		}
	}

	out = slices.DeleteFunc(out, func(op Operation) bool { return halted[refOf(op.Assignment)] })
	return append(out, halts...)
}

// Handover is an instance that must stop before another one starts, because of their volumes or their order.
type Handover struct{ From, To api.Assignment }

// Restarts reports whether only the order separates the two: they are versions of one service, with the same data.
func (h Handover) Restarts() bool { return h.From.Service == h.To.Service && sameData(h.From, h.To) }

// Handovers returns those that the operations need.
func Handovers(ops []Operation, current []api.Assignment) (out []Handover) {
	r := newRound(ops, current, Observed{})
	for _, op := range ops {
		if op.Kind != Put {
			continue
		}
		for _, old := range r.predecessors(op) {
			out = append(out, Handover{From: old, To: op.Assignment})
		}
	}
	return out
}

func halt(a api.Assignment) Operation {
	a.Text = units.Halt(a.Text)
	a.Check = nil
	reason := "it stops first, so that only one copy of its data takes writes"
	if a.Once() || len(a.Instance.Volumes) == 0 {
		reason = "it stops, because its version is no longer deployed"
	}
	return Operation{Kind: Put, Assignment: sealed(a), Replaces: a.Hash, Reason: reason}
}

// stopped reports whether an instance is halted, and its node has confirmed that it does not run.
func (o Observed) stopped(a api.Assignment) bool {
	u := o.Units[a.Node][a.Unit]
	return units.IsHalted(a.Text) && u.Hash == a.Hash && (u.Active == "inactive" || u.Active == "failed")
}

// predecessors returns the instances that must have stopped before the operation. Its own unit may be one of them.
func (r *round) predecessors(op Operation) (out []api.Assignment) {
	a := op.Assignment
	old, exists := r.assigned[refOf(a)]
	switch {
	case a.Once() && op.Creates():
		for _, other := range r.serviceOf(a).current {
			if r.cancels(*other) {
				out = append(out, *other)
			}
		}
		return append(out, r.sources(a)...)
	case r.cancels(a):
		return []api.Assignment{a}
	case !fromCompose(a):
		return nil
	case op.Kind == Delete && (len(a.Instance.Volumes) > 0 || units.IsHalted(a.Text)):
		return []api.Assignment{a}
	case op.Kind == Delete, exists && sameData(a, old) && !units.IsHalted(old.Text): // it only restarts
		return nil
	}

	out = r.displaced(op)
	candidates := r.all
	if len(a.Instance.Volumes) == 0 { // one of the two must have data
		candidates = r.stateful
	}
	for _, other := range candidates.current {
		if fromCompose(*other) && r.precedes(*other, a) {
			out = append(out, *other)
		}
	}
	return out
}

// displaced returns the version on the same node that started first, if the operation replaces it with one that does
// not. The node may lack the memory for both.
func (r *round) displaced(op Operation) (out []api.Assignment) {
	a := op.Assignment
	if !op.Creates() || op.alone() || !units.StopsFirst(a) {
		return nil
	}
	for _, old := range r.versionsOf(a).current {
		if old.Node == a.Node && fromCompose(*old) && sameData(*old, a) {
			out = append(out, *old)
		}
	}
	return out
}

// cancels reports whether the operations end a run of a task that has not ended by itself. The next run must not
// overlap with it.
func (r *round) cancels(a api.Assignment) bool {
	ended := r.now.Done(a) || r.now.Units[a.Node][a.Unit].Active == "failed"
	return a.Once() && a.Instance.Run > 0 && r.deletes(a) && r.now.Live[a.Node] && !ended
}

// sources returns the instances that give up a volume of a task for which the deployment waits. The task may copy or convert their
// data, and would miss later writes. Those on which it depends must run.
func (r *round) sources(task api.Assignment) (out []api.Assignment) {
	if !r.all.anyOperation(func(op Operation) bool { return op.Kind == Put && dependsOn(op.Assignment, task) }) {
		return nil
	}
	for _, old := range r.stateful.current {
		if fromCompose(*old) && !dependsOn(task, *old) && r.givesUp(*old, task.Instance.Volumes) {
			out = append(out, *old)
		}
	}
	return out
}

func dependsOn(a, other api.Assignment) bool {
	return slices.ContainsFunc(a.After, func(d api.Dependency) bool { return d.Service == other.Service })
}

// precedes reports whether next takes over the clients or a volume of old.
func (r *round) precedes(old, next api.Assignment) bool {
	if old.Service == next.Service {
		return !sameData(old, next) && !peers(old, next)
	}
	if len(old.Instance.Volumes) == 0 {
		return false
	}
	if r.deletes(old) && !r.stays[old.Service] && !r.replacing[old.Service] {
		// Its service is removed. With another name and another volume, nothing shows which service replaces it.
		return len(next.Instance.Volumes) > 0 || sharePort(old, next)
	}
	return r.givesUp(old, next.Instance.Volumes)
}

// givesUp reports whether an instance has one of the volumes now, but not after the operations.
func (r *round) givesUp(old api.Assignment, volumes []string) bool {
	return slices.ContainsFunc(old.Instance.Volumes, func(v string) bool {
		fate := r.operations[refOf(old)]
		return fate.Kind != "" && slices.Contains(volumes, v) && (fate.Kind == Delete || !slices.Contains(fate.Assignment.Instance.Volumes, v))
	})
}

// sameData reports whether two instances have the same volumes on the same node, or none.
func sameData(a, b api.Assignment) bool {
	mine := a.Instance.Volumes
	others := b.Instance.Volumes
	return len(mine)+len(others) == 0 ||
		a.Node == b.Node && slices.Equal(slices.Sorted(slices.Values(mine)), slices.Sorted(slices.Values(others)))
}

// peers reports whether two instances of a service only differ in the volumes that each instance has for itself.
func peers(a, b api.Assignment) bool {
	declared := func(i *api.Instance) (names []string) {
		for _, name := range i.Volumes {
			names = append(names, strings.TrimSuffix(name, api.InstanceVolume("", i.Number)))
		}
		slices.Sort(names)
		return names
	}
	share := slices.ContainsFunc(a.Instance.Volumes, func(name string) bool { return slices.Contains(b.Instance.Volumes, name) })
	return a.Instance.Number != b.Instance.Number && (a.Node == b.Node || !share) && slices.Equal(declared(a.Instance), declared(b.Instance))
}

// sharePort reports whether two instances have a published port in common.
func sharePort(a, b api.Assignment) bool {
	return slices.ContainsFunc(a.Instance.Listens, func(p api.ServicePort) bool {
		return p.Published > 0 && slices.ContainsFunc(b.Instance.Listens, func(q api.ServicePort) bool { return p.Published == q.Published })
	})
}

// fromCompose reports whether a unit is an instance of a deployment's service that runs all the time. Other kinds agree among
// themselves which copy takes writes.
func fromCompose(a api.Assignment) bool {
	return a.Instance != nil && !a.Once() && !kinds.Independent(a.Service)
}
