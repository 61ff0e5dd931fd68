package planner

import (
	"cmp"
	"slices"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// Observed is the known state of the current assignments.
type Observed struct {
	// Live contains the names of the nodes with fresh heartbeats.
	Live  map[string]bool
	Units kind.Units
	// Lost are the nodes that have joined, and no longer respond.
	Lost []string
	// Lagging are the services that do not serve all their data, or whose copies are not all in sync.
	Lagging []string
	// Pinned are the units of copies that must not restart yet.
	Pinned []string
	// Emptied are the services whose surplus parts hold no data any longer.
	Emptied []string
	Records kind.Nodes
	// Holder is the node that has the endpoint's address, or "".
	Holder string
	// Owners says who has deployed each service.
	Owners owner.Directory
	// Changed are the services from Compose files that have not worked yet in this version.
	Changed []string
	// Suspended are those with a closed volume. They stop at once, and return later.
	Suspended []string
	// Ended are the services that run once, and whose current version has ended with success.
	Ended []string
	// Unproven are instances of changed services that run, but may still crash, or whose predecessor still has visitors.
	// They do not count as done.
	Unproven map[[2]string]bool // by node and unit
	// Retired are the retiring instances that no page needs any longer.
	Retired []api.Assignment
}

// Done reports whether the assignment is done on a node that still responds.
func (o Observed) Done(a api.Assignment) bool {
	return o.Live[a.Node] && o.Units.Done(a) && !o.Unproven[[2]string{a.Node, a.Unit}]
}

// down reports whether the unit is known not to work. Changing it then affects no clients.
func (o Observed) down(a api.Assignment) bool {
	u, known := o.Units[a.Node][a.Unit]
	return o.Live[a.Node] && known && !u.Ready()
}

// Next returns the operations that may run now.
//
// New units start at once. Running units change one at a time. Each service has its own order, so that a broken service
// never holds back another one:
//   - A copy of data changes when all copies are in sync, and all units changed before are ready again. A primary also
//     waits for its keeper.
//   - An instance of a service from a Compose file changes when all others are ready, and the proxies are up to date.
//     Those on lost nodes only count if they have volumes, because they may form a quorum.
//   - Any other service changes node by node. The node with the endpoint is the last.
//   - A singleton is only assigned to a node when no other node has it.
//   - A service that is no longer wanted ends when the new and changed services of its owner are ready. Instances without
//     clients end at once.
//   - An instance with a volume has stopped before its successor starts.
//   - The last old instance behind a host retires before it stops.
//
// Units that are known to be down may change at any time. Otherwise a broken change could never be repaired. Only
// routes change on nodes that do not respond. A copy of data is only deleted while another one works, or when its part is empty.
//
// Images are downloaded at once on all nodes, while services run. Units that need an image wait for it.
func Next(ops []Operation, current []api.Assignment, now Observed) []Operation {
	ops = withRetired(ops, now)
	if len(ops) == 0 {
		return nil
	}
	r := newRound(ops, current, now)

	var due []Operation
	var order []string                   // services with rolling changes
	rolling := map[string][]Operation{}  // by service
	starting := map[string][]Operation{} // by service: what is still being created
	for _, op := range ops {
		service := kinds.ServiceOf(op.Assignment)
		switch r.timingOf(op) {
		case later: // a later round decides again
		case atOnce:
			due = append(due, op)
		case startsAtOnce:
			due = append(due, op)
			starting[service] = append(starting[service], op)
		case inTurn:
			if rolling[service] == nil {
				order = append(order, service)
			}
			rolling[service] = append(rolling[service], op)
		}
	}

	for _, service := range order {
		changes := rolling[service]
		started := starting[service]
		switch a := changes[0].Assignment; {
		case kinds.PartOf(a) > 0:
			due = append(due, nextCopies(changes, len(started) > 0, current, now)...)
		case a.Instance != nil:
			due = append(due, r.nextInstances(changes, len(started) > 0)...)
		default:
			due = append(due, r.nextNodes(changes, started)...)
		}
	}

	return r.stopFirst(r.retireLast(due))
}

// timing says when an operation may run.
type timing int

const (
	later        timing = iota // it waits for something outside its service's order
	atOnce                     // it need not wait for other units of its service
	startsAtOnce               // likewise, but it creates a unit, and the rolling changes of its service wait for that
	inTurn                     // it is part of a rolling change of its service
)

// timingOf returns when an operation may run. The first rule that applies decides.
func (r *round) timingOf(op Operation) timing {
	a := op.Assignment
	if op.Notes() || op.Kind == Delete && (r.now.stopped(a) || a.Retires()) || r.reroutesLost(op) {
		return atOnce
	}
	if r.waits(op) || interrupts(op, r.now) && !r.routed {
		return later
	}
	if units.IsImage(a.Unit) || r.yields(op) || op.Kind == Delete && slices.Contains(r.now.Suspended, a.Service) {
		return atOnce
	}

	unwanted := op.Kind == Delete && a.Instance != nil && !a.Once() && !r.stays[a.Service]
	if unwanted && !kinds.Independent(a.Service) && (r.onTrial[r.ownerOf(op)] || r.heirStarts(op)) {
		return later
	}
	if unwanted && !interrupts(op, r.now) && !r.replacing[a.Service] {
		return atOnce
	}

	workingPredecessor := func(other Operation) bool { return op.succeeds(other) && r.now.Done(other.Assignment) }
	if op.Creates() && !r.versionsOf(a).anyOperation(workingPredecessor) {
		return startsAtOnce
	}
	if r.reloads(op) && r.now.Live[a.Node] {
		return atOnce
	}
	return inTurn
}

// reloads reports whether the operation only changes files that the unit reloads, and nothing else of its service on its node. That
// interrupts nobody.
func (r *round) reloads(op Operation) bool {
	a := op.Assignment
	old, exists := r.assigned[refOf(a)]
	if op.Kind != Put || !a.Reloads || !exists || old.Text != a.Text {
		return false
	}
	if a.Service == api.ServiceProxy || a.Instance != nil || kinds.PartOf(a) > 0 { // these do not work in pairs
		return true
	}

	return !r.nodes[old.Node].anyOperation(func(other Operation) bool {
		return other.Assignment.Unit != a.Unit && kinds.ServiceOf(other.Assignment) == kinds.ServiceOf(a)
	})
}

// waits reports whether the operation needs another unit of its node, or another service, that is not ready yet.
func (r *round) waits(op Operation) bool {
	if op.Kind == Delete {
		return r.deletionWaits(op)
	}

	a := op.Assignment
	otherInstance := func(b api.Assignment) bool { return refOf(b) != refOf(a) && b.Instance != nil && !b.Once() }
	if op.alone() && r.serviceOf(a).anyCurrent(otherInstance) {
		return true
	}
	if r.singletons.anyOperation(func(other Operation) bool { return r.displaces(op, other) }) || r.unprepared(op) {
		return true
	}

	return slices.ContainsFunc(a.After, func(dependency api.Dependency) bool { return r.waitsFor(op, dependency) })
}

// deletionWaits reports whether a unit must stay for now. A unit is deleted after those that need it.
func (r *round) deletionWaits(op Operation) bool {
	a := op.Assignment
	if r.needed[refOf(a)] || a.Instance != nil && r.unfenced(a.Service) {
		return true
	}

	// A singleton keeps running while its successor still needs an image.
	unpreparedSuccessor := func(other Operation) bool {
		return other.Kind == Put && !other.Assignment.Once() && r.unprepared(other)
	}
	return op.alone() && r.now.Done(a) && r.serviceOf(a).anyOperation(unpreparedSuccessor)
}

// waitsFor reports whether a Put waits for a service that its unit depends on.
func (r *round) waitsFor(op Operation, dependency api.Dependency) bool {
	service := dependency.Service
	changes := dependency.Healthy && r.changing[service]

	switch {
	case dependency.Ended:
		return !slices.Contains(r.now.Ended, service)
	case !op.Creates() && (!changes || r.now.down(op.Assignment)): // a repair waits for nothing
		return false
	case r.skips(op, dependency):
		return false
	case changes && (op.Assignment.Once() || !op.Creates()) && r.advancing[service]: // it would be interrupted
		return true
	}
	return len(r.services[service].current) == 0 || dependency.Healthy && !r.ready[service]
}

// unprepared reports whether the unit that the operation needs on its node is not ready yet.
func (r *round) unprepared(op Operation) bool {
	needs := ref{op.Assignment.Node, op.Assignment.Needs}
	switch a, exists := r.assigned[needs]; {
	case !exists:
		return needs.unit != ""
	case a.Reloads: // a change does not interrupt it
		return !r.now.Live[a.Node] || !r.now.Units[a.Node][a.Unit].Serves()
	default:
		return r.operations[needs].Kind == Put || !r.now.Done(a)
	}
}

// unfenced reports whether a service becomes a singleton while an ordinary instance may still run on a silent node of the stack.
// All of its instances then stay, and the singleton waits for them.
func (r *round) unfenced(service string) bool {
	return r.singletons.anyOperation(func(o Operation) bool { return o.Kind == Put && o.Assignment.Service == service }) &&
		r.services[service].anyCurrent(func(a api.Assignment) bool {
			return a.Instance != nil && !a.Instance.Singleton && !r.now.Live[a.Node] && r.inStack(a.Node)
		})
}

// nextCopies returns the changes and deletions of a service's copies that may run now. starting is set if others are still being
// created.
func nextCopies(ops []Operation, starting bool, current []api.Assignment, now Observed) []Operation {
	service := kinds.ServiceOf(ops[0].Assignment)
	busy := slices.Contains(now.Lagging, service) || starting || slices.ContainsFunc(current, func(a api.Assignment) bool {
		return kinds.ServiceOf(a) == service && kinds.PartOf(a) > 0 && !now.Done(a)
	})

	var out []Operation
	gone := map[ref]bool{}
	for _, op := range ops {
		a := op.Assignment
		if surplus(a, ops, current) {
			if slices.Contains(now.Emptied, service) {
				out = append(out, op)
			}
			continue
		}

		harmless := now.down(a) || kinds.Stranded(a, current, now.Records)
		if op.Kind == Delete {
			if !dataSurvives(a, current, gone, now) {
				continue
			}
			// Do not wait for nodes that left the stack.
			harmless = harmless || !now.Live[a.Node]
		}

		if !harmless && (busy || op.Kind == Put && slices.Contains(now.Pinned, a.Unit)) {
			continue
		}
		busy = busy || !harmless
		gone[refOf(a)] = op.Kind == Delete
		out = append(out, op)
	}
	return out
}

// surplus reports whether the operations delete all copies of a's part.
func surplus(a api.Assignment, ops []Operation, current []api.Assignment) bool {
	return !slices.ContainsFunc(current, func(b api.Assignment) bool {
		return kinds.ServiceOf(b) == kinds.ServiceOf(a) && kinds.PartOf(b) == kinds.PartOf(a) &&
			!slices.ContainsFunc(ops, func(op Operation) bool { return op.Kind == Delete && refOf(op.Assignment) == refOf(b) })
	})
}

// dataSurvives reports whether another complete copy of a's data works and stays. A new unit works long before it has one.
func dataSurvives(a api.Assignment, current []api.Assignment, gone map[ref]bool, now Observed) bool {
	return slices.ContainsFunc(current, func(b api.Assignment) bool {
		if kinds.ServiceOf(b) != kinds.ServiceOf(a) || kinds.PartOf(b) != kinds.PartOf(a) {
			return false
		}
		record, _ := now.Records.Node(b.Node)
		return b.Node != a.Node && !gone[refOf(b)] && now.Live[b.Node] && now.Units[b.Node][b.Unit].Ready() &&
			(!slices.Contains(now.Lagging, kinds.ServiceOf(b)) || kinds.Saved(record, b))
	})
}

// nextNodes returns the changes and deletions that may run now, if all nodes of the service do the same. started are the
// units that are still being created.
func (r *round) nextNodes(ops, started []Operation) []Operation {
	now := r.now
	service := r.serviceOf(ops[0].Assignment)

	// The other nodes must serve while this one restarts.
	busy := func(node string) bool {
		return slices.ContainsFunc(started, func(op Operation) bool { return op.Assignment.Node != node }) ||
			service.anyCurrent(func(a api.Assignment) bool { return !units.IsImage(a.Unit) && a.Node != node && !now.Done(a) })
	}
	// The successor of a unit that moves may still wait for its image.
	moves := func(op Operation) bool {
		return op.Kind == Delete && service.anyOperation(func(o Operation) bool {
			return o.Creates() && !units.IsImage(o.Assignment.Unit) && o.Assignment.Node != op.Assignment.Node && now.Live[o.Assignment.Node]
		})
	}

	holds := func(op Operation) bool { return op.Assignment.Node == now.Holder }
	rest := slices.DeleteFunc(slices.Clone(ops), holds)
	holders := slices.DeleteFunc(slices.Clone(ops), func(op Operation) bool { return !holds(op) })

	var out []Operation
	turn := "" // the node whose running units may change now
	for _, op := range slices.Concat(rest, holders) {
		a := op.Assignment
		switch {
		case now.down(a), op.Kind == Delete && !now.Live[a.Node]:
		case !now.Live[a.Node], turn != "" && turn != a.Node, busy(a.Node), moves(op):
			continue
		default:
			turn = a.Node
		}
		out = append(out, op)
	}
	return out
}

// nextInstances returns the changes and deletions of a service's instances that may run now. One instance changes at a time,
// while all others are ready.
func (r *round) nextInstances(ops []Operation, starting bool) []Operation {
	now := r.now
	service := kinds.ServiceOf(ops[0].Assignment)
	busy := starting || r.services[service].anyCurrent(func(a api.Assignment) bool {
		return !now.Done(a) && !r.deletes(a) && !(now.OnLost(a) && stateless(a))
	})

	slices.SortStableFunc(ops, func(a, b Operation) int { return cmp.Compare(a.Kind, b.Kind) }) // deletions first
	if kinds.DeletesLast(service) {
		slices.Reverse(ops)
	}

	var out []Operation
	for _, op := range ops {
		a := op.Assignment
		switch {
		case r.awaitsSuccessor(op):
			continue
		case now.down(a), op.Kind == Delete && (!now.Live[a.Node] || a.Once()):
		case op.Kind == Delete && r.versionsOf(a).anyOperation(func(o Operation) bool { return o.succeeds(op) }):
			continue // its successor starts first
		case busy, !now.Live[a.Node]:
			continue
		default:
			busy = true
		}
		out = append(out, op)
	}
	return out
}

// alone reports whether the operation is about a singleton.
func (o Operation) alone() bool {
	return o.Assignment.Instance != nil && o.Assignment.Instance.Singleton
}

// yields reports whether the operation ends an instance for which another one waits.
func (r *round) yields(op Operation) bool {
	return op.Kind == Delete && op.Assignment.Instance != nil && r.singletons.anyOperation(func(o Operation) bool {
		return o.Kind == Put && o.Assignment.Service == op.Assignment.Service || r.displaces(o, op)
	})
}

// displaces reports whether op creates a singleton while other deletes another one of the same owner. Both may be the
// same service under two names.
func (r *round) displaces(op, other Operation) bool {
	swaps := op.Creates() && other.Kind == Delete && op.alone() && other.alone()
	return swaps && op.Assignment.Service != other.Assignment.Service && r.ownerOf(op) == r.ownerOf(other)
}

// succeeds reports whether the operation creates the successor of an instance that other deletes. The successor of a singleton
// starts later.
func (o Operation) succeeds(other Operation) bool {
	next := o.Assignment
	old := other.Assignment
	if !o.Creates() || o.alone() || other.Kind != Delete || next.Once() || old.Once() {
		return false
	}
	return next.Instance != nil && old.Instance != nil &&
		next.Service == old.Service && next.Instance.Number == old.Instance.Number
}

// interrupts reports whether the operation ends or restarts an instance that clients may still use. A deleted server on request has no
// clients to spare. It must not wait for the proxies: while servers come and go, these may never be up to date.
func interrupts(op Operation, now Observed) bool {
	a := op.Assignment
	stops := op.Kind == Delete || !op.Creates() && !now.down(a)
	return stops && fromCompose(a) && now.Live[a.Node]
}

// routed reports whether the proxies of all services know where the instances are now. A proxy that has failed does not count.
func routed(r *round) bool {
	now := r.now
	proxies := r.services[api.ServiceProxy]
	late := func(a api.Assignment) bool {
		return now.Live[a.Node] && !now.Done(a) && !now.Units[a.Node][a.Unit].Failed()
	}
	return !proxies.anyOperation(func(op Operation) bool { return op.Kind == Put && late(op.Assignment) }) && !proxies.anyCurrent(late)
}

// heirStarts reports whether another service takes over a published port of the instance that op ends, and is not ready yet. After
// a rollback, that service does not count as changed.
func (r *round) heirStarts(op Operation) bool {
	if !publishes(op.Assignment) {
		return false
	}
	inherits := func(a api.Assignment) bool { return a.Service != op.Assignment.Service && sharePort(a, op.Assignment) }
	starts := r.published.anyOperation(func(o Operation) bool { return o.Creates() && inherits(o.Assignment) })

	for _, a := range r.published.current {
		if !inherits(*a) || r.deletes(*a) {
			continue
		}
		if r.now.Done(*a) {
			return false
		}
		starts = starts || r.now.Live[a.Node] && !r.now.Units[a.Node][a.Unit].Failed()
	}
	return starts
}

// onTrial returns the owners that may still get a rollback, because a new or changed service is not ready yet. Instances
// that only have to end do not count, nor do those that wait for lost nodes.
func onTrial(r *round) map[owner.Owner]bool {
	starts := func(a api.Assignment) bool { return !a.Once() && !r.now.Done(a) && !r.deletes(a) && !r.now.OnLost(a) }
	out := map[owner.Owner]bool{}
	for _, service := range r.now.Changed {
		who := r.now.Owners.Of(service)
		if !who.Temporary() && (r.advancing[service] || r.services[service].anyCurrent(starts)) {
			out[who] = true
		}
	}
	return out
}
