package localcloud

import (
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/base/version"
)

// kind is what to do with a node.
type kind string

const (
	create  kind = "create"  // it does not exist
	start   kind = "start"   // it exists and is stopped or paused
	await   kind = "await"   // it runs, but was never ready
	replace kind = "replace" // its fingerprint is outdated
	remove  kind = "remove"  // it is not part of the group
)

// step is one change towards the desired state of a group.
type step struct {
	kind   kind
	node   api.Identity // for remove, only the name and the role
	id     string       // of the container, or "" for create
	moving bool         // see Node
}

// plan returns the steps from the existing nodes to the desired state, in order.
func plan(g Group, have []Node) []step {
	existing, surplus := perNode(have)
	var steps, upgraded []step
	for _, node := range g.Nodes {
		n, exists := existing[node.Name]
		delete(existing, node.Name)
		s := step{node: node, id: n.ID, moving: n.Moving}
		switch {
		case !exists:
			s.kind = create
		case n.Fingerprint != g.Fingerprint(node):
			s.kind = replace
		case !n.Running && !n.Ready:
			// The previous run may have stopped before the node got its config. Or somebody removes the node.
			s.kind = replace
		case !n.Running:
			s.kind = start
		case !n.Ready:
			s.kind = await
		default:
			continue
		}
		if s.kind == replace && g.Role == api.RoleMain && n.Running && n.Ready && n.Version == version.Version {
			upgraded = append(upgraded, s)
		} else {
			steps = append(steps, s)
		}
	}
	// Upgraded main nodes go last. Otherwise an older controller could lead again, and change all units back.
	steps = append(steps, upgraded...)
	for _, name := range slices.Sorted(maps.Keys(existing)) {
		surplus = append(surplus, existing[name])
	}
	for _, n := range surplus {
		node := api.Identity{Stack: g.Stack, Name: n.Name, Role: g.Role, Works: g.works()}
		steps = append(steps, step{kind: remove, node: node, id: n.ID})
	}
	order := []kind{start, await, create, replace, remove}
	slices.SortStableFunc(steps, func(a, b step) int { return slices.Index(order, a.kind) - slices.Index(order, b.kind) })
	return steps
}

// perNode returns the containers of the nodes, newest first, by name. An interrupted rehouse leaves two for one node: the
// newest one that was ready counts, and the other one is surplus.
func perNode(have []Node) (nodes map[string]Node, surplus []Node) {
	nodes = map[string]Node{}
	for _, n := range have {
		other, exists := nodes[n.Name]
		if exists && (other.Ready || !n.Ready) {
			surplus = append(surplus, n)
			continue
		}
		if exists {
			surplus = append(surplus, other)
		}
		nodes[n.Name] = n
	}
	return nodes, surplus
}

// schedule splits the steps into those that run at the same time, and those that run one by one.
func schedule(role api.Role, steps []step, formed bool) (together, oneByOne []step) {
	for _, s := range steps {
		switch {
		// The first nodes have no data to lose, and the first main nodes wait for each other. This includes a node that
		// an interrupted run left without its config.
		case !formed && s.kind != remove:
			together = append(together, s)
		// Change one member at a time. etcd only accepts one learner, and a roll must stop at the first node that does
		// not return.
		case s.kind == replace || s.kind == remove || s.kind == create && role == api.RoleMain:
			oneByOne = append(oneByOne, s)
		default:
			together = append(together, s)
		}
	}
	return together, oneByOne
}

// works reports whether the group has main nodes that are also workers.
func (g Group) works() bool { return len(g.Nodes) > 0 && g.Nodes[0].Works }
