package upcmd

import (
	"context"
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/cli/session"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/machines"
	"devctl/internal/ops/provision"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// beforeRoll completes what an interrupted roll has left, and returns the status. That is empty if the roll is to
// repair the only main node.
func beforeRoll(ctx context.Context, d *session.Session, spec *stacks.Spec, opts rollOptions) (st api.Status, _ *stacks.Outputs, _ error) {
	c, out, err := d.Reach(ctx, spec.Stack)
	if err != nil {
		return st, nil, err
	}
	defer c.Close()
	if machines.NeedsRenewal(spec) {
		err = prepare(ctx, d, spec, Options{})
	}
	if err != nil || len(opts.nodes) == 1 && machines.SilentOnlyMain(ctx, c, out, opts.nodes[0]) {
		return st, out, err
	}
	if machines.NeedsRenewal(spec) {
		if out, err = renew(ctx, d, spec, "", opts.timeout); err != nil {
			return st, nil, err
		}
		if c, err = d.Dial(out); err != nil {
			return st, nil, err
		}
		defer c.Close()
	}
	st, err = machines.StatusToRoll(ctx, d.Stack(c), spec, opts.timeout)
	if err == nil && len(opts.nodes) == 0 {
		st, err = machines.AwaitMissing(ctx, d.Stack(c), st, opts.timeout)
	}
	return st, out, err
}

// renew lets the engine replace the machine of a node, see provision.Renewal.
func renew(ctx context.Context, d *session.Session, spec *stacks.Spec, node string, timeout time.Duration) (*stacks.Outputs, error) {
	last, err := d.Outputs(ctx, spec.Stack)
	if err != nil {
		return nil, err
	}
	env, err := d.Renew(ctx, spec, node)
	if err != nil {
		return nil, err
	}
	defer env.Close()
	previewer, err := Previewer(d, spec, env)
	if err != nil {
		return nil, err
	}
	return provision.Renewal{
		Up:   provision.Up{Engine: env, Previewer: previewer, Leftovers: d.LeftoversOf(spec.Stack, spec, env), Last: d.Last(spec.Stack)},
		Node: node, Timeout: timeout,
		Ask: func(ctx context.Context) error {
			return d.Prompt().Confirm(ctx, fmt.Sprintf("Create the missing machines of stack %s first?", spec.Stack))
		},
		Operate: func(ctx context.Context, op stackstate.Operation, title, done string) (engine.Summary, error) {
			show := d.Display()
			defer show.Close()
			show.HideDetails()
			return d.Operate(show)(ctx, op, title, done)
		},
	}.Run(ctx, last)
}

// finishUpdate is the roll of a stack whose updates replace all outdated nodes. Only an interrupted one leaves some.
func finishUpdate(ctx context.Context, d *session.Session, spec *stacks.Spec) error {
	c, out, err := d.Reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()
	st, err := session.AskStatus(ctx, d, c)
	if err != nil {
		return err
	}
	ops.MarkOutdated(&st, out.Configs)
	if len(ops.Outdated(st.Nodes)) == 0 {
		d.Say("No changes: no node of stack %s runs an older machine configuration than the stack's.", spec.Stack)
		return nil
	}
	d.Say("An update has replaced only some nodes of stack %s. Continuing it.", spec.Stack)
	return runUp(ctx, d, Options{Confirmed: d.Global.Yes, brief: true})
}
