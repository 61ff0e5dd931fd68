package machines

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/api/takeover"
	"devctl/internal/ops"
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
	claimed, err := claim(ctx, r.Stack, machinesOf(st, []string{node.Name}))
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
		st, err := WaitReplaceable(ctx, r.Stack, node)
		if err != nil || disturbance(st, node) == "" {
			return st, err
		}
		st, err = r.Stack.Wait(ctx, ops.Condition{
			Who: node.Name, Until: disturbance(st, node), Timeout: r.Timeout,
			Fits: func(st api.Status) bool { return disturbance(st, node) == "" },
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
func SilentOnlyMain(ctx context.Context, c ops.Observer, last *stacks.Outputs, node string) bool {
	if len(last.Controllers) != 1 || node != stacks.NodeName(api.RoleMain, 0) {
		return false
	}
	_, err := ops.Ask(ctx, c.Status)
	return err != nil && ctx.Err() == nil
}

// StatusToRoll is Status, but waits for a single main node. An interrupted roll may just have ended its machine.
func StatusToRoll(ctx context.Context, s ops.Stack, spec *stacks.Spec, timeout time.Duration) (api.Status, error) {
	st, err := s.Status(ctx)
	if ctx.Err() != nil || spec.Nodes.Main.Count > 1 {
		return st, err
	}
	if err != nil {
		s.Say("The only main node does not respond. Waiting up to %s for it.", timeout)
	}
	st, err = s.Wait(ctx, ops.Condition{Who: "roll", Until: "the main node responds", Timeout: timeout, Fits: ops.Heartbeats{}.Renewed})
	return st, ops.WithNext(err, "%s replaces its machine", "roll main-1")
}

// AwaitMissing waits for the main and data nodes that are away, as after an interrupted roll.
func AwaitMissing(ctx context.Context, s ops.Stack, st api.Status, timeout time.Duration) (api.Status, error) {
	away := ops.NamesOf(st.Missing, func(n api.NodeStatus) bool { return n.Role != api.RoleWorker })
	if len(away) == 0 {
		return st, nil
	}
	st, err := s.Wait(ctx, ops.Condition{
		Who: away[0], Until: "it is back and the stack is healthy", Timeout: timeout,
		Fits: func(st api.Status) bool { return st.Healthy },
	})
	return st, ops.WithNext(err, "%s replaces its machine", "roll "+away[0])
}

// TakeOver tells the controllers that a command replaces or deletes the machines of these nodes.
func TakeOver(ctx context.Context, s ops.Stack, nodes []string) error {
	st, err := ops.Ask(ctx, s.API.Status)
	if ids := machinesOf(st, nodes); err == nil && len(ids) > 0 {
		_, err = claim(ctx, s, ids)
	}
	return err
}

func machinesOf(st api.Status, nodes []string) (ids []string) {
	for _, n := range slices.Concat(st.Nodes, st.Missing) {
		if slices.Contains(nodes, n.Name) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// claim replaces the list of the machines that are taken over. A stack without a deployment has none.
func claim(ctx context.Context, s ops.Stack, ids []string) (claimed bool, err error) {
	now, err := ops.Ask(ctx, s.API.Assignments)
	if err != nil || now.Deployment == nil {
		return false, err
	}
	secrets := map[string]string{takeover.Secret: cmp.Or(strings.Join(ids, " "), "none")}
	req := api.DeployRequest{Deployment: *now.Deployment, Base: now.Deployed, Secrets: secrets}
	_, err = ops.Ask(ctx, func(ctx context.Context) (api.DeployResponse, error) { return s.API.Deploy(ctx, req) })
	return err == nil, err
}
