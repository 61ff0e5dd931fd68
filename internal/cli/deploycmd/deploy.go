// Package deploycmd has the commands that deploy, roll back and control your services. They change no machine.
package deploycmd

import (
	"context"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/session"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/provision"
	"devctl/stacks"
)

type deployOptions struct {
	apply.DeployOptions
	preview bool
	format  apply.PreviewFormat // of the preview
	as      environmentOptions
}

// way says whether a deployment also sends the spec's settings.
func (o deployOptions) way(sess *session.Session) provision.Way {
	if sess.Global.Access != "" || len(o.Services.Only) > 0 {
		return provision.WayServices
	}
	return provision.WayDeploy
}

func NewDeployCommand(sess *session.Session) *cobra.Command {
	opts := deployOptions{format: apply.PreviewText}
	cmd := &cobra.Command{
		Use:   "deploy [SERVICE...]",
		Short: "Build and deploy your services to an existing stack",
		Long: `Builds your images, starts a rolling update of the changed services, and waits until everything is ready. It does not
change machines. "devctl up" does the same after it has updated the machines.

It prints what changes. If a service would lack its data, such as after you rename a volume, it asks first. Without a
terminal or with --yes, it stops unless you add --allow-data-loss=NAME,NAME. Without names, the flag allows every such
change. A volume that no service has written to needs no flag.

It stops if the stack runs a commit or a newer secret that this checkout lacks, unless you add --allow-older.

It removes the services that the Compose files no longer have, and keeps their data. It refuses a stack that runs the
services of another project, which has another name in its Pulumi.yaml. It also refuses a spec that lacks a running
app: only "devctl up" removes apps.

With names, it only deploys these services, and those that they depend on and the stack lacks.

A tag such as postgres:17 stays at the image that the stack has, also in a Dockerfile. With --pull, all tags get the
newest images of their registries. "devctl outdated" lists these.

With --images-from, services get exactly the images that run on another stack. Nothing is built.

With --preview, it only shows what would change. --verbose adds the units and files on each node.

With --as, it runs your services once more on the stack, with their own hostnames, volumes and databases, and prints
their URLs. The stack removes this environment after the time in --for. "devctl env" lists and removes environments.

With --access and the role operator, it only deploys your services. It needs the project, but not its state.

With --app, it deploys the Compose file in this directory as one of the apps in devctl:apps, and touches no other. It
only needs an access file in the directory. The directory then remembers the name. If the app runs from another
repository, it needs --take-over.`,
		Example: `  devctl deploy
  devctl deploy web
  devctl deploy --preview
  devctl deploy --pull
  devctl deploy --allow-data-loss=uploads,cache
  devctl deploy -s prod --images-from staging
  devctl deploy --as pr12 --for 72h
  devctl deploy --timeout 10m
  devctl --access local-bob.json deploy
  devctl deploy --app wiki`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers, cmdutil.Project, cmdutil.PinnedVersion),
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: completion.Services(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("as") || cmd.Flags().Changed("for") {
				return runDeployAs(cmd, args, sess, opts)
			}

			if next := opts.Services.AllowDataLoss.Next; next != "" {
				sess.Warnf("%s counts as a service to deploy. To name what may go, write --allow-data-loss=%[1]s.", next)
			}
			opts.Services.Only = sess.ServiceNamesOf(args)
			if len(args) > 0 {
				if _, spec, err := sess.Files(); err == nil && len(spec.Services) == 0 {
					return cmdutil.Usagef(cmd, "stack %q has no service %q: its spec names no Compose files", spec.Stack, args[0])
				}
			}

			switch {
			case cmd.Flags().Changed("remove-app") && !sess.HasOwnProgram():
				return cmdutil.Usagef(cmd, "use --remove-app with up, which shows what the apps lose")
			case opts.preview:
				return runDeployPreview(cmd.Context(), sess, opts)
			case cmd.Flags().Changed("output"):
				return cmdutil.Usagef(cmd, "--output only works with --preview")
			}
			return runDeploy(cmd.Context(), sess, opts)
		},
	}

	cmdutil.AddTimeout(cmd, &opts.Timeout, apply.DeployTimeout, "time limit for the deployment")
	cmd.Flags().BoolVar(&opts.preview, "preview", false, "only show what would change")
	apply.AddVerbose(cmd, &opts.Verbose)
	opts.as.addTo(cmd)
	cmd.Flags().StringSliceVar(&opts.Services.Removal.Named, "remove-app", nil,
		"remove these `APPS` from the stack of your own Pulumi program")
	apply.AddServiceFlags(sess, cmd, &opts.Services)
	apply.AddAllowFlags(cmd, &opts.Services)
	apply.AddPreviewFormat(cmd, &opts.format)
	return cmd
}

// runDeploy is `devctl deploy`. It locks the stack while it builds the images. Without the stack's state there is no lock: the
// controllers then refuse a deployment that would undo another one.
func runDeploy(ctx context.Context, sess *session.Session, opts deployOptions) error {
	if sess.Global.Access != "" {
		_, spec, err := sess.Files()
		if err != nil {
			return err
		}
		if err := sess.RememberNewApp(ctx); err != nil {
			return err
		}
		return deployTo(ctx, sess, spec, sess.Access.Outputs(), opts, func() error { return nil })
	}

	spec, err := sess.Spec()
	if err != nil {
		return err
	}
	return sess.WhileHeld(ctx, spec.Stack, "deploy", func(ctx context.Context, held func() error) error {
		out, err := sess.Outputs(ctx, spec.Stack)
		if err != nil {
			return err
		}
		sess.WarnOfOtherProject(spec.Stack)
		return deployTo(ctx, sess, spec, out, opts, held)
	})
}

// deployTo deploys to a stack that is up, and waits until the hostnames respond. held waits for the stack's lock.
func deployTo(ctx context.Context, sess *session.Session, spec *stacks.Spec, out *stacks.Outputs, opts deployOptions,
	held func() error) error {
	if err := sess.Check(ctx, opts.way(sess), spec); err != nil {
		return err
	}
	deployed := sess.SayNewNotes(spec, opts.Verbose)

	show := sess.Display()
	defer show.Close()
	deployment, err := apply.Redeployment(sess, show, spec, out, opts.DeployOptions)
	if err != nil {
		return err
	}
	defer deployment.Stack.API.Close()

	review := deployment.Review
	deployment.Review = func(ctx context.Context, changes deploy.Redeployment) error {
		if err := held(); err != nil {
			return err
		}
		return review(ctx, changes)
	}

	run := deployment.RunAlone
	switch {
	case sess.Global.Access != "":
		run = deployment.RunServices
	case sess.HasOwnProgram() && len(opts.Services.Only) == 0:
		run = func(ctx context.Context) (api.Status, bool, error) {
			if err := held(); err != nil {
				return api.Status{}, false, err
			}
			return apply.DeployAfterPulumi(ctx, sess, deployment)
		}
	}
	status, changed, err := run(ctx)
	if err != nil {
		return err
	}
	show.Close()
	deployed()

	if err := sess.RememberApp(); err != nil {
		return err
	}
	if !changed {
		sess.Say("No changes: deployment %s of stack %s runs.", status.Deployed, spec.Stack)
	}
	apply.WarnOfBroken(sess, status)
	return apply.AwaitHosts(ctx, sess, spec, out, &status, "")
}

func runDeployPreview(ctx context.Context, sess *session.Session, opts deployOptions) error {
	_, spec, err := sess.Files()
	if err != nil {
		return err
	}
	if err := checkNewest(ctx, sess, spec); err != nil {
		return err
	}
	if err := sess.Check(ctx, opts.way(sess), spec); err != nil {
		return err
	}
	sess.SayNotes(spec)

	preview := apply.PreviewDeployment(ctx, sess, spec, opts.Services)
	if preview.Unknown != "" {
		return apply.UnknownDeploymentError(sess, spec.Stack, preview)
	}

	in := planview.InputOf(spec)
	in.Deployment = (*planview.Deployment)(&preview)
	plan := apply.Folded(planview.New(in), opts.Verbose)
	if err := apply.PrintPlan(sess, opts.format, plan, "deploy --preview --verbose"); err != nil {
		return err
	}
	apply.WarnOfOlder(sess, preview)
	return preview.Check()
}

// checkNewest refuses an outdated state. An app has none.
func checkNewest(ctx context.Context, sess *session.Session, spec *stacks.Spec) error {
	if sess.InApp() {
		return nil
	}
	return sess.CheckNewest(ctx, spec.Stack)
}
