package cli

import (
	"context"
	"fmt"
	"strings"

	"devctl/internal/ops"
	"devctl/internal/planfile"
	"devctl/stacks"
)

// approval says what up may do.
type approval struct {
	losses []ops.Loss // data that will be lost; every name was allowed
	idle   bool       // no resource changes
}

// approve checks that the changes of up were approved: by a saved plan, in advance or by an answer. Changes that lose
// data must also be allowed by name.
func approve(ctx context.Context, d *deps, env environment, spec *stacks.Spec, approved *planfile.File, allowed []string, confirmed bool) (approval, error) {
	switch {
	case approved != nil:
		return approveSaved(ctx, d, env, spec, *approved, allowed)
	case !confirmed:
		return approveAsking(ctx, d, env, spec, allowed)
	case !env.Exists(): // a new stack cannot lose anything
		return approval{}, guard(spec, nil, allowed)
	}
	plan, err := previewQuietly(ctx, d, env, spec)
	if err != nil {
		return plan, err
	}
	if err := guard(spec, plan.losses, allowed); err != nil || plan.idle {
		return plan, err
	}
	return plan, previewDeployment(ctx, d, spec).CheckConfirmed(spec, plan.losses)
}

// approveSaved compares an approved plan with the current one.
func approveSaved(ctx context.Context, d *deps, env environment, spec *stacks.Spec, approved planfile.File, allowed []string) (approval, error) {
	found, err := preview(ctx, d, env, spec)
	if err != nil {
		return approval{}, err
	}
	now, err := newPlan(ctx, d, env, spec, found)
	if err != nil {
		return approval{}, err
	}
	if differences := planfile.Compare(approved, now); len(differences) > 0 {
		text := "the plan is out of date, nothing was changed:\n  " + strings.Join(differences, "\n  ")
		return approval{}, &ops.NextError{Err: &explainedError{text: text}, Next: d.command("preview --save-plan FILE") + " creates a new plan"}
	}
	if err := guard(spec, found.plan.Losses, allowed); err != nil {
		return approval{}, err
	}
	return found.approval(), found.deployment.Check()
}

// approveAsking shows the changes and asks for approval. It does not ask if it knows that nothing changes.
func approveAsking(ctx context.Context, d *deps, env environment, spec *stacks.Spec, allowed []string) (approval, error) {
	found, err := preview(ctx, d, env, spec)
	if err != nil {
		return approval{}, err
	}
	same := found.plan.Empty() && found.deployment.Unknown == ""
	if !same {
		if err := writePlan(d.streams.Err, found.plan, d.errStyle()); err != nil {
			return approval{}, err
		}
	}
	if err := guard(spec, found.plan.Losses, allowed); err != nil {
		return approval{}, err
	}
	if err := found.deployment.Check(); err != nil || same {
		return found.approval(), err
	}
	return found.approval(), confirm(ctx, d, fmt.Sprintf("Make these changes to stack %s?", spec.Stack))
}
