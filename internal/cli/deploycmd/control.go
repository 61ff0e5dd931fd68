package deploycmd

import (
	"context"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/ops/rollout"
	"devctl/stacks"
)

// NewControlCommands returns `restart`, `stop` and `start` for `devctl service`. They are deployments.
func NewControlCommands(sess *session.Session) []*cobra.Command {
	return []*cobra.Command{
		newControlCommand(sess, api.Restart, "Restart services with new containers",
			`Replaces the containers of services in the same order as a deployment does, and waits until they are ready. Their
images and settings stay the same. A stopped service starts.`),
		newControlCommand(sess, api.Stop, "Stop services until you start them again",
			`Stops all instances of services, and keeps their volumes. They stay stopped until "service start", also after
"deploy" and "up".

A stopped task ends its present run, and skips those of its schedule, its watched services and its alarms.`),
		newControlCommand(sess, api.Start, "Start stopped services",
			`Starts services after "service stop", and waits until they are ready. A task runs at its next regular time.`),
	}
}

func newControlCommand(sess *session.Session, action api.Action, short, long string) *cobra.Command {
	var opts apply.DeployOptions
	cmd := &cobra.Command{
		Use: string(action) + " SERVICE...", Short: short, Long: long,
		Example:     "  devctl service " + string(action) + " web",
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args: func(cmd *cobra.Command, args []string) error {
			return cmdutil.Exactly("SERVICE")(cmd, args[:min(1, len(args))])
		},
		ValidArgsFunction: completion.Services(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			var st api.Status
			err := withoutFiles(cmd.Context(), sess, opts, func(work rollout.Rollout) (err error) {
				st, err = work.Control(cmd.Context(), action, sess.ServiceNamesOf(args))
				return err
			})
			if err == nil {
				apply.WarnOfBroken(sess, st)
			}
			return err
		},
	}
	cmdutil.AddTimeout(cmd, &opts.Timeout, apply.DeployTimeout, "how long to wait")
	apply.AddVerbose(cmd, &opts.Verbose)
	return cmd
}

// withoutFiles runs a deployment that needs only the controllers. It takes no lock, because they refuse one that would undo another.
func withoutFiles(ctx context.Context, sess *session.Session, opts apply.DeployOptions,
	run func(rollout.Rollout) error) error {
	return sess.WithControllers(ctx, func(c session.Cluster, _ *stacks.Outputs) error {
		show := sess.Display()
		defer show.Close()
		if !opts.Verbose {
			show.HideDetails()
		}
		work := apply.ShownRollout(sess, show, nil, opts.Timeout)
		work.Stack = sess.Stack(c)
		return run(work)
	})
}
