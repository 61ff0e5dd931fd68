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
	"devctl/internal/ops/planfile"
	"devctl/internal/ops/provision"
	"devctl/stacks"
)

type Options struct {
	Timeout      time.Duration    // 0: see limit
	PlanFile     string           // file of an approved plan
	AllowReplace []string         // names that may be deleted or replaced although they hold data
	Shrinks      bool             // see provision.Approval
	Confirmed    bool             // do not ask
	NewBuild     bool             // machines may get another build of their devctl
	Brief        bool             // show steps, but not their events
	rebuild      *backups.Rebuild // nil unless the stack was lost
}

// Limit returns the time limit for the deployment on a provider.
func (o Options) Limit(provider string) time.Duration {
	if o.Timeout > 0 {
		return o.Timeout
	}
	return DeployTimeout + facts.Of(provider).ResizePause
}

const DeployTimeout = 5 * time.Minute

// readPlan reads the plan of `up --plan`. It returns nil without one.
func readPlan(d *session.Session, path string) (*planfile.File, error) {
	if path == "" {
		return nil, nil
	}
	f, err := planfile.Read(path)
	if err != nil {
		return nil, ops.WithNext(fmt.Errorf("nothing was changed: %w", err), d.Command("preview --save-plan FILE")+" creates a plan")
	}
	return &f, nil
}

func Up(ctx context.Context, d *session.Session, opts Options) error {
	approved, err := readPlan(d, opts.PlanFile)
	if err != nil {
		return err
	}
	spec, err := session.Preflight(ctx, d)
	if err != nil {
		return err
	}
	d.SayNotes(spec)
	isNew := !IsUp(ctx, d, spec.Stack)
	if !spec.Facts().Depot { // see checkBackupPlace
		warnOfBucketRule(ctx, d, spec, isNew)
	}
	if isNew {
		d.WarnOfOldCoreOS(spec)
		d.WarnOfOldImages(ctx)
	} else {
		warnOfBackupsOnServer(d, spec)
	}
	d.WarnOfOtherProject(spec.Stack)
	release, err := d.Hold(spec.Stack, "up")
	if err != nil {
		return err
	}
	defer release()
	d.PublishLater = true
	now, err := BringUp(ctx, d, spec, approved, opts)
	if err != nil {
		return err
	}
	noBackups := checkBackupPlace(ctx, d, spec, now, isNew)
	err = PublishAndWrite(ctx, d, spec, now)
	if isNew {
		for _, line := range view.Unprotected(d.ErrStyle(), spec) {
			d.Say("%s", line)
		}
	}
	return errors.Join(err, noBackups)
}

// BringUp updates a stack that the caller has locked. saved is an approved plan, or nil.
func BringUp(ctx context.Context, d *session.Session, spec *stacks.Spec, saved *planfile.File, opts Options) (now provision.Running, err error) {
	if err := d.Services().CheckRebuilt(spec.Stack); err != nil && opts.rebuild == nil {
		return now, err
	}
	if err := Prepare(ctx, d, spec, opts); err != nil {
		return now, err
	}
	if err := resumeIfParked(ctx, d, spec); err != nil {
		return now, err
	}
	approval := provision.Approval{
		Saved: saved, Confirmed: opts.Confirmed, Allowed: opts.AllowReplace, Shrinks: opts.Shrinks,
		Show: func(found provision.Preview) (bool, error) {
			plan := PlanOf(planview.InputOf(spec), found)
			if plan.Empty() && found.Deployment.Unknown == "" {
				return false, nil
			}
			return true, output.WriteLines(d.Streams.Err, Folded(plan, !opts.Brief).Lines(d.ErrStyle()))
		},
		Ask: func(ctx context.Context) error {
			return d.Prompt().Confirm(ctx, fmt.Sprintf("Make these changes to stack %s?", spec.Stack))
		},
	}
	env, err := d.Open(ctx, spec.Stack, spec, approval.Allows())
	if err != nil {
		return now, err
	}
	defer env.Close()
	if err := checkServersLeft(ctx, d, spec); err != nil {
		return now, err
	}
	previewer, err := Previewer(d, spec, env)
	if err != nil {
		return now, err
	}
	up := provision.Up{Engine: env, Previewer: previewer, Leftovers: d.LeftoversOf(spec.Stack, spec, env), Last: d.Last(spec.Stack), Hard: d.Hard, WorkersWithData: d.Host.WithData}
	up.WorkerTimeout = cmp.Or(opts.Timeout, RollTimeout)
	update, err := up.Approve(ctx, approval)
	if err != nil {
		return now, view.WithCopies(d, err)
	}
	show := d.Display()
	defer show.Close()
	if opts.Brief {
		show.HideDetails()
	}
	work, err := deployment(d, show, spec, opts.Limit(spec.Provider), d.Images)
	if err != nil {
		return now, err
	}
	work.Built = d.ImageDates
	if opts.rebuild != nil {
		work.Recovery = opts.rebuild
		if err := work.Services.NoteRebuild(spec.Stack, opts.rebuild.From.Name); err != nil {
			return now, err
		}
	}
	if now, err = update.Run(ctx, d.Operate(show), work); err != nil {
		return now, err
	}
	if now.Unsupervised != nil && !errors.Is(now.Unsupervised, d.Host.ErrNoSupervisor) {
		return now, ops.WithNext(fmt.Errorf("start the supervisor and the backup store of stack %q: %w", spec.Stack, now.Unsupervised), d.Command("up")+" tries again")
	}
	show.Close()
	WarnOfBroken(d, now.Status)
	d.KeepBackupKey(ctx, spec)
	if now.Unsupervised != nil {
		d.Warnf("%s.", now.Unsupervised)
	}
	return now, nil
}
