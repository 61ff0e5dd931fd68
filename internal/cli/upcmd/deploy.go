package upcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/images"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/progress"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/rollout"
	"devctl/stacks"
)

const DeployTimeout = 5 * time.Minute

type deployOptions struct {
	timeout time.Duration
	preview bool
	format  previewFormat // of the preview
	as      environmentOptions
}

func NewDeployCommand(d *session.Session) *cobra.Command {
	opts := deployOptions{format: previewText}
	cmd := &cobra.Command{
		Use:   "deploy [SERVICE...]",
		Short: "Build and deploy your services on an existing stack",
		Long: `Tells the controllers what to run on the nodes, and waits until everything is ready. It does not change machines.
"devctl up" does the same after it has updated the machines.

It removes the services that the Compose files no longer have, and keeps their data. It refuses a stack that runs the
services of another project, which has another name in its Pulumi.yaml. It also refuses a spec that lacks a running
app: only "devctl up" removes apps.

With names, it only deploys these services, and those that they depend on and the stack lacks.

A tag such as postgres:17 stays at the image that the stack has, also in a Dockerfile. With --pull, all tags get the
newest images of their registries. "devctl outdated" lists these.

With --images-from, services get exactly the images that run on another stack. Nothing is built.

With --preview, it only shows what would change. --verbose adds the units and files on each node.

With --as, it runs your services once more on the stack, with their own hosts, volumes and databases, and prints
their URLs. The stack removes this environment after the time in --for. "devctl env" lists and removes environments.

With --access and the role operator, it only deploys your own services. It needs the project, but not its state.

With --app, it deploys the Compose file in this folder as one of the apps in devctl:apps, and touches no other. It only
needs an access file in the folder. The folder then remembers the name. If the app runs from another repository, it
needs --take-over.`,
		Example: `  devctl deploy
  devctl deploy web
  devctl deploy --preview
  devctl deploy --pull
  devctl deploy -s prod --images-from staging
  devctl deploy --as pr12 --for 72h
  devctl deploy --timeout 10m
  devctl --access local-bob.json deploy
  devctl deploy --app wiki`,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: completion.Services(d),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("as") || cmd.Flags().Changed("for") {
				return runDeployAs(cmd, args, d, opts)
			}
			if d.Only = d.ServiceNamesOf(args); len(args) > 0 {
				if _, spec, err := d.Files(); err == nil && len(spec.Services) == 0 {
					return cmdutil.Usagef(cmd, "stack %q has no service %q: its spec names no Compose files", spec.Stack, args[0])
				}
			}
			switch {
			case opts.preview:
				return runDeployPreview(cmd.Context(), d, opts)
			case cmd.Flags().Changed("output"):
				return cmdutil.Usagef(cmd, "--output only works with --preview")
			}
			return runDeploy(cmd.Context(), d, opts)
		},
	}
	cmdutil.AddTimeout(cmd, &opts.timeout, DeployTimeout, "time limit for the deployment")
	cmd.Flags().BoolVar(&opts.preview, "preview", false, "only show what would change")
	addVerbose(d, cmd)
	opts.as.addTo(cmd)
	addPull(d, cmd)
	addTakeOver(d, cmd)
	addPreviewFormat(cmd, &opts.format)
	return cmd
}

func addVerbose(d *session.Session, cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&d.Verbose, "verbose", "v", false, "also show the units and files of services, and each event")
}

func addTakeOver(d *session.Session, cmd *cobra.Command) {
	cmd.Flags().BoolVar(&d.TakeOver, "take-over", false, "replace the services that another project or repository has deployed")
}

// addPull adds the flags that choose the images of services.
func addPull(d *session.Session, cmd *cobra.Command) {
	cmd.Flags().BoolVar(&d.Pull, "pull", false, "use the newest images and base images for your services")
	addImagesFrom(d, cmd)
}

func runDeploy(ctx context.Context, d *session.Session, opts deployOptions) error {
	spec, out, release, err := deployable(ctx, d)
	if err != nil {
		return err
	}
	defer release()
	d.SayNotes(spec)
	show := d.Display()
	defer show.Close()
	work, err := Redeployment(d, show, spec, out, opts.timeout)
	if err != nil {
		return err
	}
	defer work.Stack.API.Close()
	run := work.RunAlone
	if d.Global.Access != "" {
		run = work.RunServices
	}
	st, changed, err := run(ctx)
	if err != nil {
		return err
	}
	show.Close()
	if err := d.RememberApp(); err != nil {
		return err
	}
	if !changed {
		d.Say("No changes: deployment %s of stack %s runs.", st.Deployed, spec.Stack)
	}
	warnOfBroken(d, st)
	return awaitHosts(ctx, d, spec, out, &st, "")
}

// warnOfBroken names the services that do not work after a deployment. It has not waited for them, because it has not changed them.
func warnOfBroken(d *session.Session, st api.Status) {
	for _, s := range st.Within("").Services {
		if s.Stopped {
			d.Say("Service %s is stopped; %s starts it.", s.Name, d.Command("service start "+s.Name))
		}
		if u := s.Pending; u != nil && u.Sub == api.SubClosed {
			d.Warnf("%s, so its published port does not answer.", u.Cause)
		}
		if s.Ready < s.Instances {
			d.Warnf("service %s has %d of %d instances ready; %s shows why.", s.Name, s.Ready, s.Instances, d.Command("logs "+s.Name))
		}
	}
}

// deployable returns the spec and the outputs of a stack that is up, and locks it. Without its state there is no lock: the
// controllers then refuse a deployment that would undo another one.
func deployable(ctx context.Context, d *session.Session) (spec *stacks.Spec, out *stacks.Outputs, release func(), err error) {
	if d.Global.Access != "" {
		if _, spec, err = d.Files(); err == nil {
			err = d.RememberNewApp(ctx)
		}
		return spec, d.Access.Outputs(), func() {}, err
	}
	if spec, err = d.Spec(); err != nil {
		return nil, nil, nil, err
	}
	if release, err = d.Hold(spec.Stack, "deploy"); err != nil {
		return nil, nil, nil, err
	}
	if out, err = d.Outputs(ctx, spec.Stack); err != nil {
		release()
		return nil, nil, nil, err
	}
	d.WarnOfOtherProject(spec.Stack)
	return spec, out, release, nil
}

func runDeployPreview(ctx context.Context, d *session.Session, opts deployOptions) error {
	_, spec, err := d.Files()
	if err != nil {
		return err
	}
	if err := checkNewest(ctx, d, spec); err != nil {
		return err
	}
	d.SayNotes(spec)
	in := planview.InputOf(spec)
	found := previewDeployment(ctx, d, spec)
	if found.Unknown != "" {
		return unknown(d, spec.Stack, found)
	}
	in.Deployment = (*planview.Deployment)(&found)
	if err := printPlan(d, opts.format, folded(planview.New(in), d.Verbose), "deploy --preview --verbose"); err != nil {
		return err
	}
	return found.Check()
}

// checkNewest refuses an outdated state. An app has none.
func checkNewest(ctx context.Context, d *session.Session, spec *stacks.Spec) error {
	if d.InApp() {
		return nil
	}
	return d.CheckNewest(ctx, spec.Stack)
}

// deployment returns the deployment of a spec.
func deployment(d *session.Session, show *progress.Display, spec *stacks.Spec, timeout time.Duration,
	load func() (*images.Set, error)) (deploy.Deploy, error) {
	set, err := load()
	work := shownRollout(d, show, spec, timeout)
	work.Provider = spec.Provider
	return deploy.Deploy{Spec: spec, Latest: d.Last(spec.Stack).Outputs, Images: set, Services: d.Services(), Rollout: work}, err
}

// shownRollout returns a rollout that shows its progress. spec may be nil.
func shownRollout(d *session.Session, show *progress.Display, spec *stacks.Spec, timeout time.Duration) rollout.Rollout {
	shown := view.NewRollout(show, d.ErrStyle(), spec)
	return rollout.Rollout{Timeout: timeout, Event: shown.Event, Status: shown.Status, Started: func() {}}
}

// Redeployment is deployment for a stack that is up. Its caller closes the connection to the controllers.
func Redeployment(d *session.Session, show *progress.Display, spec *stacks.Spec, out *stacks.Outputs, timeout time.Duration) (deploy.Deploy, error) {
	if !d.Verbose {
		show.HideDetails()
	}
	work, err := deployment(d, show, spec, timeout, d.DeployImages)
	if err != nil {
		return work, err
	}
	work.Outputs = out
	work.Stack, err = d.Connected(out)
	return work, err
}

// unknown returns the error of a comparison with a stack that does not say what runs on it.
func unknown(d *session.Session, stack string, found deploy.Redeployment) error {
	if found.Incompatible != nil {
		return found.Incompatible
	}
	return ops.WithNext(fmt.Errorf("cannot find out what runs on stack %q: %s", stack, found.Unknown), d.Command("status")+" and "+d.Command("doctor")+" show more")
}
