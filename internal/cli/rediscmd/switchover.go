package rediscmd

import (
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/nodecmd"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/redisops"
	"devctl/stacks"
)

func newRedisSwitchoverCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	var timeout time.Duration
	var node string
	cmd := &cobra.Command{
		Use:   "switchover NAME",
		Short: "Promote a Redis replica in a planned switchover",
		Long: `Promotes a replica, and waits until the old primary has become a replica. Writes wait for about a second,
and open connections end. No acknowledged write is lost. A --durable server with one replica refuses writes for a
moment, until the old primary follows the new one.`,
		Example: `  devctl redis switchover cache
  devctl redis switchover cache --to worker-2`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return sess.WithStack(cmd.Context(), func(s ops.Stack, out *stacks.Outputs) error {
				server, err := redisops.Switchover(cmd.Context(), s, args[0], node, timeout)
				if err != nil {
					return err
				}
				server.Password = ""
				return writeServer(sess, format, out, server)
			})
		},
	}
	nodecmd.AddSwitchoverTarget(sess, cmd, &node, "any replica")
	cmdutil.AddTimeout(cmd, &timeout, serverTimeout, "how long to wait for the new primary")
	cmdutil.AddFormat(cmd, &format)
	return cmd
}
