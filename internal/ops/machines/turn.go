package machines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/takeover"
	"devctl/internal/ops"
	"devctl/stacks"
)

// claimTime is how long the claim for one node lasts. An interrupted command must not hold up reboots for ever.
const claimTime = 30 * time.Minute

// awaitTurn waits until the roll may replace a node, and the node has handed over its work. A missing node may be the
// work of an earlier roll with a bad release, so no node that works goes before it is back.
func (r Roll) awaitTurn(ctx context.Context, node api.Identity) (api.Status, error) {
	if r.Silent {
		return api.Status{}, nil
	}
	complete := func(st api.Status) bool { return len(st.Missing) == 0 || !ready(st, node.Name) }
	for {
		st, err := WaitReplaceable(ctx, r.Stack, node)
		if err != nil {
			return st, err
		}
		if err := r.checkRolledSnippets(st, node); err != nil {
			return st, err
		}
		if complete(st) {
			return moveWork(ctx, r.Stack, st, node)
		}
		until := st.Missing[0].Name + " is back"
		st, err = r.Stack.Wait(ctx, ops.Condition{Who: node.Name, Until: until, Timeout: r.Timeout, Fits: complete})
		if err != nil {
			return st, err
		}
	}
}

// SilentOnlyMain reports whether a node is the stack's only main node, and does not respond. No controller can then
// approve its replacement, which is safe because its disk stays.
func SilentOnlyMain(ctx context.Context, c ops.Observer, last *stacks.Outputs, node string) bool {
	return len(last.Controllers) == 1 && node == stacks.NodeName(api.RoleMain, 0) && areSilent(ctx, c)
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
		err = claim(ctx, s, takeover.Claim{Machines: ids})
	}
	if errors.Is(err, errNoDeployment) {
		return nil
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

// claimNode claims the machine of a node. The update may be the repair of controllers that refuse that, so a refusal
// is only an error if they could reboot another server meanwhile. A claim is no permission: see WaitReplaceable.
func claimNode(ctx context.Context, s ops.Stack, st api.Status, node api.Identity) error {
	c := takeover.Claim{Machines: machinesOf(st, []string{node.Name}), Until: time.Now().Add(claimTime)}
	err := claimFor(ctx, s, node, c)
	if err == nil || errors.Is(err, errNoDeployment) || ctx.Err() != nil {
		return cmp.Or(ctx.Err(), err)
	}
	if server := st.Maintenance.Server(); st.Healthy && server != "" {
		err = fmt.Errorf("make the maintenance of %s wait for %s: %w", server, node.Name, err)
		return ops.WithNext(err, "run this command again; %s ends the maintenance", "reboot --cancel")
	}
	s.Say("Cannot tell the controllers that %s goes down on purpose: %v", node.Name, err)
	return nil
}

// endClaim ends the claim of a machine that stays. If that fails, the claim ends after claimTime.
func endClaim(ctx context.Context, s ops.Stack, node api.Identity) {
	_ = claimFor(ctx, s, node, takeover.Claim{})
}

// claimFor is claim for one node. It keeps the command's claims for other roles.
func claimFor(ctx context.Context, s ops.Stack, node api.Identity, c takeover.Claim) error {
	return cmp.Or(s.Claims, new(takeover.Joint)).Send(node.Role, c, func(all takeover.Claim) error {
		return claim(ctx, s, all)
	})
}

// errNoDeployment means that the controllers answer, but have nothing in which to store a claim.
var errNoDeployment = errors.New("nothing is deployed")

// claim replaces the list of the machines that are taken over.
func claim(ctx context.Context, s ops.Stack, c takeover.Claim) error {
	now, err := ops.Ask(ctx, s.API.Assignments)
	if err != nil || now.Deployment == nil {
		return cmp.Or(err, errNoDeployment)
	}
	secrets := map[string]string{takeover.Secret: c.String()}
	req := api.DeployRequest{Deployment: *now.Deployment, Base: now.Deployed, Secrets: secrets}
	_, err = ops.Ask(ctx, func(ctx context.Context) (api.DeployResponse, error) { return s.API.Deploy(ctx, req) })
	return err
}
