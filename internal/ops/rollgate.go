package ops

import (
	"context"
	"fmt"
	"time"

	"devctl/api"
	"devctl/stacks"
)

// awaitTurn waits until the roll may replace a node, and claims its machine. The controllers then start no fault on
// purpose, and raise no alarm for the node.
func (r Roll) awaitTurn(ctx context.Context, node api.Identity) (api.Status, error) {
	if r.Silent {
		return api.Status{}, nil
	}
	st, err := r.awaitCalm(ctx, node)
	if err != nil {
		return st, err
	}
	claimed, err := r.Stack.claim(ctx, machinesOf(st, []string{node.Name}))
	if err != nil && ctx.Err() == nil { // the roll may be their repair
		r.Stack.Say("Cannot tell the controllers that %s is replaced on purpose: %v", node.Name, err)
	}
	if !claimed {
		return st, ctx.Err()
	}
	return r.awaitCalm(ctx, node) // a fault may have started just before
}

func (r Roll) awaitCalm(ctx context.Context, node api.Identity) (api.Status, error) {
	for {
		st, err := r.Stack.WaitReplaceable(ctx, node)
		if err != nil || disturbance(st, node) == "" {
			return st, err
		}
		st, err = r.Stack.wait(ctx, wait{
			who: node.Name, until: disturbance(st, node), timeout: r.Timeout,
			fits: func(st api.Status) bool { return disturbance(st, node) == "" },
		})
		if err != nil {
			return st, err
		}
	}
}

// disturbance returns what must happen before a roll takes down a node that works, or "". A missing node may be the
// work of an earlier roll with a bad release.
func disturbance(st api.Status, node api.Identity) string {
	if !ready(st, node.Name) {
		return ""
	}
	if st.Fault.Open() {
		return fmt.Sprintf("the stack has healed from the fault of %s", st.Fault.Target)
	}
	if len(st.Missing) > 0 {
		return st.Missing[0].Name + " is back"
	}
	return ""
}

// SilentOnlyMain reports whether a node is the stack's only main node, and does not respond. No controller can then
// approve its replacement, which is safe because its disk stays.
func (s Stack) SilentOnlyMain(ctx context.Context, last *stacks.Outputs, node string) bool {
	if len(last.Controllers) != 1 || node != stacks.NodeName(api.RoleMain, 0) {
		return false
	}
	_, err := ask(ctx, s.API.Status)
	return err != nil && ctx.Err() == nil
}

// StatusToRoll is Status, but waits for a single main node. An interrupted roll may just have ended its machine.
func (s Stack) StatusToRoll(ctx context.Context, spec *stacks.Spec, timeout time.Duration) (api.Status, error) {
	st, err := s.Status(ctx)
	if err == nil || ctx.Err() != nil || len(spec.Mains()) > 1 {
		return st, err
	}
	s.Say("The only main node does not respond. Waiting up to %s for it.", timeout)
	st, err = s.wait(ctx, wait{until: "the main node responds", timeout: timeout, fits: func(api.Status) bool { return true }})
	return st, WithNext(err, "%s replaces its machine", "roll main-1")
}

// AwaitMissing waits for the main and data nodes that are away, as after an interrupted roll.
func (s Stack) AwaitMissing(ctx context.Context, st api.Status, timeout time.Duration) (api.Status, error) {
	away := namesOf(st.Missing, func(n api.NodeStatus) bool { return n.Role != api.RoleWorker })
	if len(away) == 0 {
		return st, nil
	}
	st, err := s.wait(ctx, wait{
		who: away[0], until: "it is back and the stack is healthy", timeout: timeout,
		fits: func(st api.Status) bool { return st.Healthy },
	})
	return st, WithNext(err, "%s replaces its machine", "roll "+away[0])
}
