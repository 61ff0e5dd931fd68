// Package upcmd has the commands that create, change and remove a stack.
package upcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"devctl/api/facts"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/output"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/guard"
	"devctl/internal/ops/planfile"
	"devctl/internal/ops/provision"
	"devctl/stacks"
)

type Options struct {
	Timeout      time.Duration    // 0: see limit
	plan         string           // file of an approved plan
	AllowReplace []string         // names that may be deleted or replaced although they hold data
	shrinks      bool             // see provision.Approval
	Confirmed    bool             // do not ask
	newBuild     bool             // machines may get another build of their devctl
	brief        bool             // show steps, but not their events
	rebuild      *backups.Rebuild // nil unless the stack was lost
}

// Limit returns the time limit for the deployment on a provider.
func (o Options) Limit(provider string) time.Duration {
	if o.Timeout > 0 {
		return o.Timeout
	}
	return DeployTimeout + facts.Of(provider).ResizePause
}

// defaultLimits describes the time limits without --timeout.
func defaultLimits() string {
	text := fmt.Sprintf("default %.0fm", DeployTimeout.Minutes())
	for _, cloud := range facts.Clouds() {
		if cloud.ResizePause > 0 {
			text += fmt.Sprintf(", on %s %.0fm", cloud.Title, Options{}.Limit(cloud.Name).Minutes())
		}
	}
	return text
}

func NewUpCommand(d *session.Session) *cobra.Command {
	var opts Options
	var verbose bool
	cmd := &cobra.Command{
		Use:   "up",
		Short: "Create a stack, or update it to match its spec",
		Long: `Creates the stack, or updates it to match its spec: the network, the nodes, and Redis, HAProxy and keepalived on
them. It first checks the spec and this machine. Then it shows the changes, asks for confirmation and shows
progress. Existing resources are kept. At the end it prints the stack's addresses.

Main nodes, data nodes, their disks and the network are only deleted or replaced if --allow-replace names them.

If the configuration of machines changes, main and data nodes are replaced one at a time:

- On local, up replaces each node when the others can take over.
- On your own servers, up restarts only the changed parts of devctl, and keeps the machines.
- On clouds, run "devctl roll" after up.

On clouds, up replaces outdated workers last. An old one goes when its successor is healthy and has taken over its
work. If that takes more than 20 minutes, or --timeout, up stops and the old workers keep running.

At the end, up lists the nodes that are still outdated.

With --pull, your own services get the newest images, as with "deploy --pull".
A plan from "preview --pull" needs it too.

With --plan, up does not ask. It applies the plan that "preview --save-plan" wrote to the file. It refuses if the
spec, the program, the state or the resulting changes are different now. It also refuses after a deployment or a
rollback of the project's services, such as a hotfix. Apps and environments may be deployed in between.

An app is removed if devctl:apps no longer lists it. With --yes or --plan, up refuses that from a commit that lacks
the last deployed one, unless --remove-app names the app.

If up fails or is interrupted, run it again to continue. The first Ctrl-C finishes the running step, the second
stops at once.`,
		Example: `  devctl up
  devctl up --yes               # skip confirmation
  devctl up -s alpha --yes      # the stack of stacks/Pulumi.alpha.yaml
  devctl up --plan plan.json    # apply the plan of preview --save-plan plan.json
  devctl up --allow-replace data-4`,
		Args: cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.plan == "" {
				if err := session.MayAsk(cmd, d); err != nil {
					return err
				}
			}
			opts.Confirmed, opts.brief = d.Global.Yes, !verbose
			d.Unasked = opts.Confirmed || opts.plan != ""
			return runUp(cmd.Context(), d, opts)
		},
	}
	cmdutil.AddTimeout(cmd, &opts.Timeout, 0, "time limit for the deployment ("+defaultLimits()+")")
	cmd.Flags().StringVar(&opts.plan, "plan", "", "apply the plan that preview --save-plan wrote to `FILE`")
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "also print the units and files of changed services, and each event")
	cmd.Flags().BoolVar(&opts.newBuild, "new-build", false, "replace machines that run another build of this version of devctl")
	cmd.Flags().StringSliceVar(&d.RemovedApps, "remove-app", nil, "allow removing the app `NAME`, also from an older commit; repeatable")
	addPull(d, cmd)
	addTakeOver(d, cmd)
	addAllowReplace(d, cmd, &opts.AllowReplace)
	return cmd
}

func addAllowReplace(d *session.Session, cmd *cobra.Command, allowed *[]string) {
	cmd.Flags().StringSliceVar(allowed, "allow-replace", nil, "allow deleting or replacing `NAME`: a main or data node, a disk or the network; repeatable")
	losable := func(spec *stacks.Spec, _ []string) []string { return guard.Losable(spec, nil) }
	cmdutil.MustRegister(cmd, "allow-replace", completion.FromSpec(d, losable))
}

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

func runUp(ctx context.Context, d *session.Session, opts Options) error {
	approved, err := readPlan(d, opts.plan)
	if err != nil {
		return err
	}
	spec, err := session.Preflight(ctx, d)
	if err != nil {
		return err
	}
	d.SayNotes(spec)
	isNew := !isUp(ctx, d, spec.Stack)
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
	err = publishAndWrite(ctx, d, spec, now)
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
	if err := prepare(ctx, d, spec, opts); err != nil {
		return now, err
	}
	if err := resumeIfParked(ctx, d, spec); err != nil {
		return now, err
	}
	approval := provision.Approval{
		Saved: saved, Confirmed: opts.Confirmed, Allowed: opts.AllowReplace, Shrinks: opts.shrinks,
		Show: func(found provision.Preview) (bool, error) {
			plan := PlanOf(planview.InputOf(spec), found)
			if plan.Empty() && found.Deployment.Unknown == "" {
				return false, nil
			}
			return true, output.WriteLines(d.Streams.Err, folded(plan, !opts.brief).Lines(d.ErrStyle()))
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
	if opts.brief {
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
	warnOfBroken(d, now.Status)
	d.KeepBackupKey(ctx, spec)
	if now.Unsupervised != nil {
		d.Warnf("%s.", now.Unsupervised)
	}
	return now, nil
}
