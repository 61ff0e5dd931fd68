package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/progress"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/deploy"
	"devctl/stacks"
)

// review shows what a deployment changes, and stops it if a service would lack its data. --yes does not allow that,
// because every script needs this flag. An environment is not stopped: its data expires anyway.
type review struct {
	sess    *session.Session
	spec    *stacks.Spec
	allowed bool           // every loss is, by a flag or a saved plan
	shown   *planview.Plan // the user has confirmed it; nil without one
}

// run prints the changes, and returns an error unless their losses are allowed or confirmed.
func (r *review) run(ctx context.Context, show *progress.Display, changes deploy.Redeployment) error {
	plan := r.planOf(changes)
	if r.shown == nil {
		for _, line := range plan.ChangeLines(r.sess.ErrStyle()) {
			show.Print(progress.Info, line)
		}
	}

	risks := r.unseen(plan)
	stopping := lists.Filter(risks, planview.Risk.LeavesData)
	mustAsk := len(stopping) > 0 && !r.allowed && !changes.Owner.Temporary()
	if mustAsk && !r.canAsk() {
		return r.refusal(stopping)
	}

	for _, risk := range risks {
		show.Print(progress.Warn, risk.String())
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
		if unseen && !r.allowed {
			stopping := lists.Filter(r.planOf(changes).Risks, planview.Risk.LeavesData)
			changes.Incompatible = cmp.Or(changes.Incompatible, r.refusal(stopping))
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

func (r *review) canAsk() bool {
	return r.sess.Streams.InTerminal && r.sess.Streams.ErrTerminal && !r.sess.Global.Yes
}

// refusal returns the error for risks that the user cannot be asked about, or nil if there are none.
func (r *review) refusal(risks []planview.Risk) error {
	if len(risks) == 0 {
		return nil
	}
	err := fmt.Errorf("services would lack their data on stack %q, so nothing was deployed:\n  %s",
		r.spec.Stack, strings.Join(lists.Map(risks, planview.Risk.String), "\n  "))
	return ops.WithNext(err, "correct the Compose file; if you want this change, "+
		"add --allow-data-loss to deploy or up (in CI, set DEVCTL_ALLOW_DATA_LOSS=true)")
}

// WarnOfOlder says that a deployment would refuse the files of a preview.
func WarnOfOlder(sess *session.Session, preview deploy.Redeployment) {
	if preview.Older != nil {
		sess.Warnf("%s, so deploy and up would stop.", preview.Older)
	}
}
