// Package machines drains, replaces and scales the machines of a running stack, while its services stay up.
package machines

import (
	"context"
	"errors"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/internal/ops"
)

// WaitReplaceable waits until the other nodes can do without this one, and claims its machine. The controllers then
// start no reboot and no fault, and raise no alarm for the node. Only a status from after the claim gives the permission.
func WaitReplaceable(ctx context.Context, s ops.Stack, node api.Identity) (api.Status, error) {
	for {
		st, err := awaitNoObjections(ctx, s, node)
		if err != nil {
			return st, err
		}
		switch err := claimNode(ctx, s, st, node); {
		case errors.Is(err, errNoDeployment): // so they start no reboot and no fault
			return st, nil
		case err != nil:
			return st, err
		}

		// A reboot or a fault may have begun just before the claim, and a claim that fails may show a lost quorum.
		if st, free := isFreeNow(ctx, s, node); free {
			return st, nil
		}
		endClaim(ctx, s, node) // a reboot would wait for it
	}
}

// isFreeNow reports whether the controllers answer, and have no objection to the loss of a node.
func isFreeNow(ctx context.Context, s ops.Stack, node api.Identity) (api.Status, bool) {
	st, err := ops.Ask(ctx, s.API.Status)
	if err != nil || len(kinds.Objections(st, node)) > 0 {
		return st, false
	}
	needing, err := ops.Ask(ctx, func(ctx context.Context) ([]string, error) { return serversNeeding(ctx, s.API, node) })
	return st, err == nil && len(needing) == 0
}

func awaitNoObjections(ctx context.Context, s ops.Stack, node api.Identity) (api.Status, error) {
	var objections []string
	return s.Wait(ctx, ops.Condition{
		Who: node.Name, Until: "it can be replaced safely", Timeout: ops.HealTimeout,
		Fits: func(st api.Status) bool {
			objections = kinds.Objections(st, node)
			return true // Lacks also shows the reasons
		},
		Lacks: func(ctx context.Context) ([]string, error) {
			if len(objections) > 0 {
				return objections, nil
			}
			return serversNeeding(ctx, s.API, node)
		},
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

func ready(st api.Status, node string) bool {
	n, live := ops.NodeOf(st, node)
	return live && n.State == api.NodeReady
}
