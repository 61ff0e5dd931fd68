package clustercmd

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/machines"
)

type rebootOptions struct {
	update, cancel bool
	timeout        time.Duration
}

func NewRebootCommand(sess *session.Session) *cobra.Command {
	var opts rebootOptions
	cmd := &cobra.Command{
		Use:   "reboot [SERVER...]",
		Short: "Do a rolling reboot or update of your own servers",
		Long: `Reboots the named servers, or all, one at a time. Each first hands over its address or DNS record, its services and its
primaries. The next one only starts when all copies of your data are in sync again. If a server does not come back,
no other one is touched.

It asks first if visitors would notice a reboot, as with one server or with a volume that is not replicated.
The controllers do the work, and continue if you interrupt the command.

With --update, each server installs its security updates, and only reboots if they need it. The maintenance window
does the same every week.`,
		Example: `  devctl reboot main-2
  devctl reboot
  devctl reboot --update`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: completion.Nodes(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.cancel && (len(args) > 0 || opts.update) {
				return cmdutil.Usagef(cmd, "--cancel takes neither servers nor --update")
			}
			return runReboot(cmd, sess, opts, args)
		},
	}
	cmd.Flags().BoolVar(&opts.update, "update", false, "install security updates, and only reboot if they need it")
	cmd.Flags().BoolVar(&opts.cancel, "cancel", false, "stop the reboots in progress, or end the alarm for failed ones")
	cmdutil.AddTimeout(cmd, &opts.timeout, 20*time.Minute, "time limit for the controllers to answer again")
	return cmd
}

func runReboot(cmd *cobra.Command, sess *session.Session, opts rebootOptions, servers []string) error {
	ctx := cmd.Context()
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()

	downtime, err := machines.Downtime(ctx, sess.Stack(c), servers)
	if err != nil {
		return err
	}
	if opts.cancel {
		return cancelReboot(ctx, sess, c)
	}

	if len(downtime) > 0 {
		sess.Say("Visitors will notice a reboot:")
		for _, line := range downtime {
			sess.Say("  %s", line)
		}
		if err := session.MayAsk(cmd, sess); err != nil {
			return err
		}
		if err := sess.Prompt().Confirm(ctx, "Continue?"); err != nil {
			return err
		}
	}

	show := sess.Display()
	defer show.Close()
	return machines.Reboot(ctx, sess.Stack(c), api.MaintenanceRequest{Servers: servers, Update: opts.update}, opts.timeout)
}

func cancelReboot(ctx context.Context, sess *session.Session, c ops.Controllers) error {
	ctx, cancel := context.WithTimeout(ctx, ops.AnswerTimeout)
	defer cancel()
	if err := c.CancelMaintenance(ctx); err != nil {
		return err
	}
	sess.Say("No further server is touched. An installation or a reboot that has begun still ends by itself.")
	return nil
}
