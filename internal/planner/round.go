package planner

import (
	"slices"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/kinds"
	"devctl/units"
)

// round is the input of Next with indexes. A decision about one operation must not search all others, because there are thousands.
type round struct {
	now Observed
	all scope

	services   map[string]scope
	nodes      map[string]scope
	instances  map[instance]scope
	singletons scope
	stateful   scope // instances with volumes
	published  scope // instances with ports at the endpoint

	// These are by service.
	stays     map[string]bool // it keeps one of its current assignments
	replacing map[string]bool // an instance is about to start or to change
	advancing map[string]bool // likewise, and it does not wait for a lost node
	pinned    map[string]bool // it cannot spare another unit, because one stays on a lost node
	ready     map[string]bool // one of its units is done
	// changing is set if it is new or changed, and gets ahead. It does not while one of its nodes is silent.
	changing map[string]bool

	operations map[ref]Operation
	assigned   map[ref]api.Assignment
	needed     map[ref]bool // by another unit of its node

	// See the functions with these names.
	routed  bool
	onTrial map[owner.Owner]bool
}

// scope are some operations and current assignments, in their order.
type scope struct {
	ops     []*Operation
	current []*api.Assignment
}

func (s scope) anyOperation(is func(Operation) bool) bool {
	return slices.ContainsFunc(s.ops, func(op *Operation) bool { return is(*op) })
}

func (s scope) anyCurrent(is func(api.Assignment) bool) bool {
	return slices.ContainsFunc(s.current, func(a *api.Assignment) bool { return is(*a) })
}

// instance identifies all versions of an instance, on any node.
type instance struct {
	service string
	number  int
}

func newRound(ops []Operation, current []api.Assignment, now Observed) *round {
	r := &round{
		now:        now,
		services:   map[string]scope{},
		nodes:      map[string]scope{},
		instances:  map[instance]scope{},
		stays:      map[string]bool{},
		replacing:  map[string]bool{},
		advancing:  map[string]bool{},
		pinned:     map[string]bool{},
		ready:      map[string]bool{},
		changing:   map[string]bool{},
		operations: make(map[ref]Operation, len(ops)),
		assigned:   make(map[ref]api.Assignment, len(current)),
		needed:     map[ref]bool{},
	}
	for _, service := range now.Changed {
		r.changing[service] = true
		r.advancing[service] = slices.Contains(now.Suspended, service)
	}

	for i, op := range ops {
		a := op.Assignment
		r.index(a, func(s scope) scope { return scope{append(s.ops, &ops[i]), s.current} })
		r.operations[refOf(a)] = op
		r.replacing[a.Service] = r.replacing[a.Service] || op.Kind == Put && !a.Once()
	}

	for i, a := range current {
		r.index(a, func(s scope) scope { return scope{s.ops, append(s.current, &current[i])} })
		r.assigned[refOf(a)] = a
		r.needed[ref{a.Node, a.Needs}] = true
		r.stays[a.Service] = r.stays[a.Service] || !r.deletes(a)
		r.ready[a.Service] = r.ready[a.Service] || now.Done(a)
		r.changing[a.Service] = r.changing[a.Service] && (a.Once() || now.Live[a.Node])
		if now.OnLost(a) && !r.deletes(a) && !stateless(a) && !units.IsImage(a.Unit) {
			r.pinned[kinds.ServiceOf(a)] = true
		}
	}

	// These need the complete indexes.
	for _, op := range ops {
		if op.Kind == Put && !op.Assignment.Once() && !r.postpones(op) {
			r.advancing[op.Assignment.Service] = true
		}
	}
	r.routed = routed(r)
	r.onTrial = onTrial(r)
	return r
}

// index applies add to each scope that an assignment belongs to.
func (r *round) index(a api.Assignment, add func(scope) scope) {
	r.all = add(r.all)
	r.services[kinds.ServiceOf(a)] = add(r.serviceOf(a))
	r.nodes[a.Node] = add(r.nodes[a.Node])
	if a.Instance == nil {
		return
	}

	r.instances[instance{a.Service, a.Instance.Number}] = add(r.versionsOf(a))
	if a.Instance.Singleton {
		r.singletons = add(r.singletons)
	}
	if len(a.Instance.Volumes) > 0 {
		r.stateful = add(r.stateful)
	}
	if publishes(a) {
		r.published = add(r.published)
	}
}

func publishes(a api.Assignment) bool {
	return slices.ContainsFunc(a.Instance.Listens, func(p api.ServicePort) bool { return p.Published > 0 })
}

func (r *round) serviceOf(a api.Assignment) scope { return r.services[kinds.ServiceOf(a)] }

func (r *round) ownerOf(op Operation) owner.Owner { return r.now.Owners.Of(op.Assignment.Service) }

// versionsOf returns the scope of an instance. It is empty for other units.
func (r *round) versionsOf(a api.Assignment) scope {
	if a.Instance == nil {
		return scope{}
	}
	return r.instances[instance{a.Service, a.Instance.Number}]
}

// deletes reports whether one of the operations deletes the assignment.
func (r *round) deletes(a api.Assignment) bool { return r.operations[refOf(a)].Kind == Delete }

// inStack reports whether a node keeps one of its units.
func (r *round) inStack(node string) bool {
	return r.nodes[node].anyCurrent(func(a api.Assignment) bool { return !r.deletes(a) })
}
