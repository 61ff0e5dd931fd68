// Package apply has the steps that several commands share to change a stack: preview, update, deploy, roll and recover.
// It shows and asks on the terminal, and leaves the work to internal/ops.
package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"devctl/api/facts"
	"devctl/internal/cli/output"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/planfile"
	"devctl/internal/ops/provision"
	"devctl/stacks"
)

// DeployTimeout is the default time limit for a deployment.
const DeployTimeout = 5 * time.Minute

// Options say how a stack is updated.
type Options struct {
	Timeout      time.Duration // 0: see Limit
	PlanFile     string        // file of an approved plan
	AllowReplace []string      // names that may be deleted or replaced although they hold data
	Shrinks      bool          // see provision.Approval
	Confirmed    bool          // do not ask
	Allow        provision.Allowances
	OldCoreOS    bool             // a new stack keeps the release in its spec
	Brief        bool             // show steps, but not their events
	Services     deploy.Options   // for the deployment
	rebuild      *backups.Rebuild // nil unless the stack was lost
}

// Limit returns the time limit for the deployment on a provider.
func (o Options) Limit(provider string) time.Duration {
	if o.Timeout > 0 {
		return o.Timeout
	}
	return DeployTimeout + facts.Of(provider).ResizePause
}

// Up is `devctl up`: it locks and checks the selected stack, updates it, and prints its addresses.
func Up(ctx context.Context, sess *session.Session, opts Options) error {
	savedPlan, err := readPlan(sess, opts.PlanFile)
	if err != nil {
		return err
	}
	if err := CreateStateBucket(ctx, sess); err != nil {
		return err
	}
	spec, release, err := sess.Begin(ctx, "up", provision.WayUp, opts.Allow)
	if err != nil {
		return err
	}
	defer release()

	if !opts.OldCoreOS {
		if spec, err = withNewestCoreOS(ctx, sess, spec, savedPlan != nil); err != nil {
			return err
		}
	}

	isNew := !IsUp(ctx, sess, spec.Stack)
	deployed := sess.SayNewNotes(spec, isNew || !opts.Brief)
	warnBeforeUp(ctx, sess, spec, isNew)

	sess.PublishLater()
	running, err := BringUp(ctx, sess, spec, savedPlan, opts)
	if err != nil {
		return err
	}
	deployed()

	// The stack runs, so its addresses are printed even if it cannot store backups.
	backupErr := errors.Join(protect(ctx, sess, spec, running, isNew), checkBackupPlace(ctx, sess, spec, running, isNew))
	publishErr := PublishAndWrite(ctx, sess, spec, running)
	if isNew {
		for _, line := range view.Unprotected(sess.ErrStyle(), spec) {
			sess.Say("%s", line)
		}
	}
	return errors.Join(publishErr, backupErr)
}

// readPlan reads the plan of `up --plan`. It returns nil without one.
func readPlan(sess *session.Session, path string) (*planfile.File, error) {
	if path == "" {
		return nil, nil
	}

	plan, err := planfile.Read(path)
	if err != nil {
		err = fmt.Errorf("nothing was changed: %w", err)
		return nil, ops.WithNext(err, sess.Command("preview --save-plan FILE")+" creates a plan")
	}
	return &plan, nil
}

// warnBeforeUp prints the warnings that users should see before they confirm an update.
func warnBeforeUp(ctx context.Context, sess *session.Session, spec *stacks.Spec, isNew bool) {
	if !spec.Facts().Depot { // see checkBackupPlace
		warnOfBucketRule(ctx, sess, spec, isNew)
	}
	if isNew {
		sess.WarnOfOldImages(ctx)
	} else {
		warnOfBackupsOnServer(sess, spec)
	}
	sess.WarnOfOtherProject(spec.Stack)
}

// BringUp updates a stack after Session.Begin. savedPlan is an approved plan, or nil.
func BringUp(ctx context.Context, sess *session.Session, spec *stacks.Spec, savedPlan *planfile.File,
	opts Options) (running provision.Running, err error) {
	if opts.rebuild == nil { // a lost stack gets the key in its backup
		if err := sess.AdoptVariables(ctx, spec); err != nil {
			return running, err
		}
	}
	if err := resumeIfParked(ctx, sess, spec); err != nil {
		return running, err
	}

	reviewer := &review{sess: sess, spec: spec, allowed: opts.Services.AllowDataLoss}
	if savedPlan != nil && (savedPlan.Compared != nil || savedPlan.DeploymentKnown) { // its preview has shown the risks
		reviewer.allowed.All = true
	}
	approval := newApproval(sess, spec, savedPlan, reviewer, opts)
	env, err := sess.Open(ctx, spec.Stack, spec, approval.Allows())
	if err != nil {
		return running, err
	}
	defer env.Close()

	previewer, err := Previewer(sess, spec, env, opts.Services)
	if err != nil {
		return running, err
	}
	previewer.Deployment = reviewer.beforeMachines(previewer.Deployment, opts.Confirmed || savedPlan != nil)
	up := provision.Up{
		Engine:          env,
		Previewer:       previewer,
		Leftovers:       sess.LeftoversOf(spec.Stack, spec, env),
		Last:            sess.Last(spec.Stack),
		Hard:            sess.Hard,
		WorkersWithData: sess.Host.WithData,
		WorkerTimeout:   cmp.Or(opts.Timeout, RollTimeout),
	}
	update, err := up.Approve(ctx, approval)
	if err != nil {
		return running, err
	}

	running, err = runUpdate(ctx, sess, spec, update, reviewer, opts)
	if err != nil {
		return running, err
	}

	WarnOfBroken(sess, running.Status)
	if running.Unsupervised != nil {
		sess.Warnf("%s.", running.Unsupervised)
	}
	return running, nil
}

// newApproval returns an approval that shows the plan on stderr, and asks on the terminal.
func newApproval(sess *session.Session, spec *stacks.Spec, savedPlan *planfile.File, reviewer *review,
	opts Options) provision.Approval {
	return provision.Approval{
		Saved:     savedPlan,
		Confirmed: opts.Confirmed,
		Allowed:   opts.AllowReplace,
		Shrinks:   opts.Shrinks,
		Show: func(preview provision.Preview) (bool, error) {
			plan := PlanOf(planview.InputOf(spec), preview)
			if plan.Empty() && preview.Deployment.Unknown == "" {
				return false, nil
			}
			if preview.Deployment.Unknown == "" {
				reviewer.shown = &plan
			}
			return true, output.WriteLines(sess.Streams.Err, Folded(plan, !opts.Brief).Lines(sess.ErrStyle()))
		},
		Ask: func(ctx context.Context) error {
			return sess.Prompt().Confirm(ctx, fmt.Sprintf("Make these changes to stack %s?", spec.Stack))
		},
	}
}

// runUpdate runs an approved update and its deployment, and shows their progress.
func runUpdate(ctx context.Context, sess *session.Session, spec *stacks.Spec, update provision.Update,
	reviewer *review, opts Options) (provision.Running, error) {
	show := sess.Display()
	defer show.Close()
	if opts.Brief {
		show.HideDetails()
	}

	imageSet, err := sess.Images()
	if err != nil {
		return provision.Running{}, err
	}
	deployOptions := DeployOptions{Timeout: opts.Limit(spec.Provider), Services: opts.Services}
	deployment := newDeployment(sess, show, spec, imageSet, reviewer, deployOptions)
	deployment.Built = sess.ImageDates
	if opts.rebuild != nil {
		deployment.Recovery = opts.rebuild
		if err := deployment.Services.NoteRebuild(spec.Stack, opts.rebuild.From.Name); err != nil {
			return provision.Running{}, err
		}
	}

	running, err := update.Run(ctx, sess.Operate(show), deployment)
	if err != nil {
		return running, err
	}
	if running.Unsupervised != nil && !errors.Is(running.Unsupervised, sess.Host.ErrNoSupervisor) {
		err := fmt.Errorf("start the supervisor and the backup store of stack %q: %w", spec.Stack, running.Unsupervised)
		return running, ops.WithNext(err, sess.Command("up")+" tries again")
	}
	return running, nil
}
