package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/progress"
	"devctl/internal/cli/session"
	"devctl/internal/ops/deploy"
	"devctl/stacks"
)

// review shows what a deployment changes, and stops it if a service would lack its data. --yes does not allow that,
// because every script needs this flag. An environment is not stopped: its data expires anyway.
type review struct {
	sess    *session.Session
	spec    *stacks.Spec
	allowed deploy.AllowedLoss // by a flag or a saved plan
	shown   *planview.Plan     // the user has confirmed it; nil without one
}

// run prints the changes, and returns an error unless their losses are allowed or confirmed.
func (r *review) run(ctx context.Context, show *progress.Display, changes deploy.Redeployment) error {
	plan := r.planOf(changes)
	if r.shown == nil {
		for _, line := range plan.ChangeLines(r.sess.ErrStyle()) {
			show.Print(progress.Info, line)
		}
	}

	found := r.lossesOf(plan, changes)
	refusal := r.refusal(found)
	mustAsk := refusal != nil && !changes.Owner.Temporary()
	if mustAsk && !canAsk(r.sess) {
		return refusal
	}

	for _, risk := range r.unseen(plan) {
		if !risk.IsOf(changes.Unwritten) {
			show.Print(progress.Warn, risk.String())
		}
	}
	for _, volume := range changes.Unwritten {
		show.Print(progress.Info, fmt.Sprintf("The volume %s has no data to keep, because no service has written to it.", volume))
	}
	for _, text := range found.unmatched() {
		show.Print(progress.Warn, text)
	}
	if !mustAsk {
		return nil
	}

	resume := show.Pause()
	defer resume()
	return r.sess.Prompt().Confirm(ctx, "Deploy without this data?")
}

// beforeMachines returns the comparison of an update. It then also refuses what the deployment would refuse after the
// machines have changed. unseen is set if the update shows no plan.
func (r *review) beforeMachines(compare func(context.Context) deploy.Redeployment,
	unseen bool) func(context.Context) deploy.Redeployment {
	return func(ctx context.Context) deploy.Redeployment {
		changes := compare(ctx)
		if changes.Incompatible == nil && changes.Older != nil {
			changes.Incompatible = fmt.Errorf("nothing was changed: %w", changes.Older)
		}
		if unseen {
			changes.Incompatible = cmp.Or(changes.Incompatible, r.refusal(r.lossesOf(r.planOf(changes), changes)))
		}
		return changes
	}
}

func (r *review) planOf(changes deploy.Redeployment) planview.Plan {
	in := planview.InputOf(r.spec)
	in.Deployment = (*planview.Deployment)(&changes)
	return planview.Outline(in)
}

// unseen returns the risks that the user has not confirmed with a plan.
func (r *review) unseen(plan planview.Plan) []planview.Risk {
	return lists.Filter(plan.Risks, func(risk planview.Risk) bool {
		return r.shown == nil || !slices.Contains(r.shown.Risks, risk)
	})
}

// lossesOf returns the data that services would leave in a plan.
func (r *review) lossesOf(plan planview.Plan, changes deploy.Redeployment) losses {
	found := losses{allowed: r.allowed.For(changes.ServicesBefore)}
	unseen := r.unseen(plan)
	for _, risk := range plan.Risks {
		switch {
		case risk.Left() == "":
		case risk.IsOf(changes.Unwritten) || !slices.Contains(unseen, risk):
			found.settled = append(found.settled, risk.Left())
		default:
			found.left = append(found.left, api.LeftData{Name: risk.Left(), Text: risk.String()})
		}
	}
	return found
}

func (r *review) refusal(found losses) error {
	return found.refusal(r.spec.Stack, "correct the Compose file")
}

// WarnOfOlder says that a deployment would refuse the files of a preview.
func WarnOfOlder(sess *session.Session, preview deploy.Redeployment) {
	if preview.Older != nil {
		sess.Warnf("%s, so deploy and up would stop.", preview.Older)
	}
}
