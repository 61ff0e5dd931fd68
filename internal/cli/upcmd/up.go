// Package upcmd has the commands that create, change and remove a stack.
package upcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"devctl/api/facts"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/guard"
	"devctl/stacks"
)

// defaultLimits describes the time limits without --timeout.
func defaultLimits() string {
	text := fmt.Sprintf("default %.0fm", apply.DeployTimeout.Minutes())
	for _, cloud := range facts.Clouds() {
		if cloud.ResizePause > 0 {
			text += fmt.Sprintf(", on %s %.0fm", cloud.Title, apply.Options{}.Limit(cloud.Name).Minutes())
		}
	}
	return text
}

func NewUpCommand(sess *session.Session) *cobra.Command {
	var opts apply.Options
	var verbose bool
	cmd := &cobra.Command{
		Use:   "up",
		Short: "Provision a stack, or update it to match its spec",
		Long: `Creates the stack, or updates it to match its spec: the network, the nodes, and Redis, HAProxy and keepalived on
them. It first checks the spec and this machine. Then it shows the changes, asks for confirmation and shows
progress. Existing resources are kept. At the end it prints the stack's addresses.

Main nodes, data nodes, their disks and the network are only deleted or replaced if --allow-replace names them.

If the configuration of machines changes, main and data nodes are replaced one at a time:

- On local, up replaces each node when the others can take over.
- On your own servers, up restarts only the changed parts of devctl, and keeps the machines. With several
  servers, the controllers must confirm each restart. If they do not respond, --force-restart skips that.
- On clouds, run "devctl roll" after up.

On clouds, up replaces outdated workers last. An old one goes when its successor is healthy and has taken over its
work. If that takes more than 20 minutes, or --timeout, up stops and the old workers keep running.

At the end, up lists the nodes that are still outdated.

With --pull, your services get the newest images, as with "deploy --pull".
A plan from "preview --pull" needs it too.

With --plan, up does not ask. It applies the plan that "preview --save-plan" wrote to the file. It refuses if the
spec, the program, the state or the resulting changes are different now. It also refuses after a deployment or a
rollback of the project's services, such as a hotfix. Apps and environments may be deployed in between.

With --yes, up stops if a service would lack its data, unless you add --allow-data-loss=NAME,NAME. Without names,
the flag allows every such change. up always stops if the stack runs a commit or a newer secret that this
checkout lacks, unless you add --allow-older.

An app is removed if devctl:apps no longer lists it. With --yes or --plan, up refuses that from a commit that lacks
the last deployed one, unless --remove-app names the app.

If up fails or is interrupted, run it again to continue. The first Ctrl-C finishes the running step, the second
stops at once.`,
		Example: `  devctl up
  devctl up --yes               # skip confirmation
  devctl up -s alpha --yes      # the stack of stacks/Pulumi.alpha.yaml
  devctl up --plan plan.json    # apply the plan of preview --save-plan plan.json
  devctl up --allow-replace data-4`,
		Annotations: cmdutil.Needs(cmdutil.State, cmdutil.PinnedVersion),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.PlanFile == "" {
				if err := session.MayAsk(cmd, sess); err != nil {
					return err
				}
			}

			if spec, err := sess.Spec(); err == nil && sess.ForceRestart && !spec.Facts().Installed {
				err := ops.Inputf("--force-restart only works on your own servers")
				return ops.WithNext(err, "if the main nodes are lost, run %s", "etcd snapshot restore --latest")
			}

			opts.Confirmed = sess.Global.Yes
			opts.Brief = !verbose
			opts.Services.Removal.Possible = true
			opts.Services.Removal.Unasked = opts.Confirmed || opts.PlanFile != ""
			return apply.Up(cmd.Context(), sess, opts)
		},
	}

	cmdutil.AddTimeout(cmd, &opts.Timeout, 0, "time limit for the deployment ("+defaultLimits()+")")
	cmd.Flags().StringVar(&opts.PlanFile, "plan", "", "apply the plan that preview --save-plan wrote to `FILE`")
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "also print the units and files of changed services, and each event")
	cmd.Flags().BoolVar(&opts.Allow.NewBuild, "new-build", false, "replace machines that run another build of this version of devctl")
	cmd.Flags().BoolVar(&sess.ForceRestart, "force-restart", false, "restart devctl on your own servers although the controllers do not respond")
	cmd.Flags().BoolVar(&opts.Allow.StartEmpty, "start-empty", false, "create the stack although an earlier one has left backups, which then expire")
	cmd.Flags().BoolVar(&opts.OldCoreOS, "allow-old-coreos", false, "create the stack with the spec's Fedora CoreOS, however old")
	session.BindToEnvironment(cmd.Flags().Lookup("allow-old-coreos"))
	cmd.Flags().StringSliceVar(&opts.Services.Removal.Named, "remove-app", nil,
		"allow removing the app `NAME`, also from another branch; repeatable")
	apply.AddServiceFlags(sess, cmd, &opts.Services)
	apply.AddAllowFlags(cmd, &opts.Services)
	addAllowReplace(sess, cmd, &opts.AllowReplace)
	return cmd
}

func addAllowReplace(sess *session.Session, cmd *cobra.Command, allowed *[]string) {
	cmd.Flags().StringSliceVar(allowed, "allow-replace", nil, "allow deleting or replacing `NAME`: a main or data node, a disk or the network; repeatable")
	losable := func(spec *stacks.Spec, _ []string) []string { return guard.Losable(spec, nil) }
	cmdutil.MustRegister(cmd, "allow-replace", completion.FromSpec(sess, losable))
}
