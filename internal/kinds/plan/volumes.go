package plan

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
func stopFirst(due, all []Operation, current []api.Assignment, stays map[string]bool, now Observed) []Operation {
	var out, halts []Operation
	for _, op := range due {
		running := slices.DeleteFunc(predecessors(op, all, current, stays), func(a api.Assignment) bool {
			return now.stopped(a) || !now.Live[a.Node] && !inStack(a.Node, all, current)
		})
		if len(running) == 0 {
			out = append(out, op)
			continue
		}
		if !now.Live[op.Assignment.Node] || !routed(all, current, now) || slices.ContainsFunc(running, func(a api.Assignment) bool { return !now.Live[a.Node] }) {
			continue // a halt would only begin the outage early
		}
		for _, a := range running {
			if operationOn(a, halts).Kind == "" && !units.IsHalted(a.Text) {
				halts = append(halts, halt(a))
			}
		}
	}
	return append(slices.DeleteFunc(out, func(op Operation) bool { return operationOn(op.Assignment, halts).Kind != "" }), halts...)
}

func halt(a api.Assignment) Operation {
	a.Text, a.Check = units.Halt(a.Text), nil
	return Operation{Kind: Put, Assignment: sealed(a), Replaces: a.Hash, Reason: "it stops first, so that only one copy of its data takes writes"}
}

// stopped reports whether an instance is halted, and its node has confirmed that it does not run.
func (o Observed) stopped(a api.Assignment) bool {
	u := o.Units[a.Node][a.Unit]
	return units.IsHalted(a.Text) && u.Hash == a.Hash && (u.Active == "inactive" || u.Active == "failed")
}

// predecessors returns the instances that must have stopped before the operation. Its own unit may be one of them.
func predecessors(op Operation, all []Operation, current []api.Assignment, stays map[string]bool) (out []api.Assignment) {
	a := op.Assignment
	switch {
	case a.Once() && op.Creates():
		return sources(a, all, current)
	case !fromCompose(a):
		return nil
	case op.Kind == Delete && (len(a.Instance.Volumes) > 0 || units.IsHalted(a.Text)):
		return []api.Assignment{a}
	case op.Kind == Delete, slices.ContainsFunc(current, func(b api.Assignment) bool {
		return refOf(a) == refOf(b) && sameData(a, b) && !units.IsHalted(b.Text) // it only restarts
	}):
		return nil
	}
	for _, b := range current {
		if fromCompose(b) && precedes(b, a, all, stays) {
			out = append(out, b)
		}
	}
	return out
}

// sources returns the instances that give up a volume of a task for which the deployment waits. The task may copy or convert their
// data, and would miss later writes. Those on which it depends must run.
func sources(task api.Assignment, all []Operation, current []api.Assignment) (out []api.Assignment) {
	if !slices.ContainsFunc(all, func(op Operation) bool { return op.Kind == Put && dependsOn(op.Assignment, task) }) {
		return nil
	}
	for _, old := range current {
		if fromCompose(old) && !dependsOn(task, old) && givesUp(old, task.Instance.Volumes, all) {
			out = append(out, old)
		}
	}
	return out
}

func dependsOn(a, other api.Assignment) bool {
	return slices.ContainsFunc(a.After, func(d api.Dependency) bool { return d.Service == other.Service })
}

// precedes reports whether next takes over the clients or a volume of old.
func precedes(old, next api.Assignment, all []Operation, stays map[string]bool) bool {
	if old.Service == next.Service {
		return !sameData(old, next) && !peers(old, next)
	}
	if len(old.Instance.Volumes) == 0 {
		return false
	}
	if fate := operationOn(old, all); fate.Kind == Delete && !stays[old.Service] && !slices.ContainsFunc(all, fate.continued) {
		// Its service is removed. With another name and another volume, nothing shows which service replaces it.
		return len(next.Instance.Volumes) > 0 || sharePort(old, next)
	}
	return givesUp(old, next.Instance.Volumes, all)
}

// givesUp reports whether an instance has one of the volumes now, but not after the operations.
func givesUp(old api.Assignment, volumes []string, all []Operation) bool {
	return slices.ContainsFunc(old.Instance.Volumes, func(v string) bool {
		fate := operationOn(old, all)
		return fate.Kind != "" && slices.Contains(volumes, v) && (fate.Kind == Delete || !slices.Contains(fate.Assignment.Instance.Volumes, v))
	})
}

// sameData reports whether two instances have the same volumes on the same node, or none.
func sameData(a, b api.Assignment) bool {
	mine, others := a.Instance.Volumes, b.Instance.Volumes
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
	return a.Instance != nil && !a.Once() && !kinds.RolloutOf(a.Service).Independent
}

// operationOn returns the operation that changes or deletes an assignment. It has no kind if there is none.
func operationOn(a api.Assignment, ops []Operation) Operation {
	if at := slices.IndexFunc(ops, func(op Operation) bool { return refOf(op.Assignment) == refOf(a) }); at >= 0 {
		return ops[at]
	}
	return Operation{}
}

// inStack reports whether a node keeps one of its units.
func inStack(node string, ops []Operation, current []api.Assignment) bool {
	return slices.ContainsFunc(current, func(a api.Assignment) bool { return a.Node == node && !deletes(ops, a) })
}
