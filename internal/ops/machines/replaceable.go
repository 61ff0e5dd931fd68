// Package machines drains, replaces and scales the machines of a running stack, while its services stay up.
package machines

import (
	"context"
	"slices"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/internal/ops"
)

// WaitReplaceable waits until the other nodes can do without this one. This way, devctl never takes down two members of
// one service at once.
func WaitReplaceable(ctx context.Context, s ops.Stack, node api.Identity) (api.Status, error) {
	return s.Wait(ctx, ops.Condition{
		Who: node.Name, Until: "it can be replaced safely", Timeout: ops.HealTimeout,
		Fits:  func(st api.Status) bool { return replaceable(st, node) },
		Lacks: func(ctx context.Context) ([]string, error) { return serversNeeding(ctx, s.API, node) },
		Vain: func(st api.Status) error {
			_, err := kinds.Needs(st, node)
			return err
		},
	})
}

// steadyPolls is how often in a row a stack must be healthy. One good moment may come just before the next problem shows.
const steadyPolls = 3

// WaitHealthy waits until a new node has joined and the stack stays healthy.
func WaitHealthy(ctx context.Context, s ops.Stack, node api.Identity) (api.Status, error) {
	inRow := 0
	return s.Wait(ctx, ops.Condition{
		Who: node.Name, Until: "the stack is healthy again", Timeout: ops.HealTimeout,
		Fits: func(st api.Status) bool {
			if inRow++; !healthyWith(st, node) {
				inRow = 0
			}
			return inRow >= steadyPolls
		},
	})
}

// healthyWith reports whether the stack is healthy and includes the node, whose instances have started. A stack without a
// deployment has nothing to lose, so it counts as healthy.
func healthyWith(st api.Status, node api.Identity) bool {
	n, _ := ops.NodeOf(st, node.Name)
	return ready(st, node.Name) && n.Starting == 0 && (st.Healthy || st.Deployed == "")
}

// replaceable reports whether the other nodes can do without this one. etcd keeps its quorum, no service needs
// it, and another node can hold the endpoint. The node itself may be broken, because replacing it is the repair.
func replaceable(st api.Status, node api.Identity) bool {
	if needed, _ := kinds.Needs(st, node); needed {
		return false
	}
	alone := st.Etcd.Members == 1 // the only member has its data on a disk that stays
	if node.Has(api.RoleMain) && !alone && !KeepsQuorum(st, node.Name) {
		return false
	}
	return !node.Has(api.RoleWorker) || keepsEndpoint(st, node.Name)
}

// keepsEndpoint reports whether another worker can serve the clients of this one, if the stack has another.
func keepsEndpoint(st api.Status, worker string) bool {
	if takesLastBalancer(st, worker) {
		return false
	}
	other := func(n api.NodeStatus) bool { return n.Has(api.RoleWorker) && n.Name != worker && !n.Spare }
	return st.Deployed == "" || !slices.ContainsFunc(slices.Concat(st.Nodes, st.Missing), other) ||
		slices.ContainsFunc(st.Nodes, func(n api.NodeStatus) bool { return other(n) && n.State == api.NodeReady })
}

// KeepsQuorum reports whether etcd has a quorum without these main nodes. A node may vote although its agent or its controller fails.
func KeepsQuorum(st api.Status, without ...string) bool {
	others := st.Etcd.Healthy
	for _, name := range without {
		if slices.Contains(st.Etcd.Voters, name) || st.Etcd.Voters == nil && ready(st, name) {
			others--
		}
	}
	return others > st.Etcd.Members/2
}

func ready(st api.Status, node string) bool {
	n, live := ops.NodeOf(st, node)
	return live && n.State == api.NodeReady
}
