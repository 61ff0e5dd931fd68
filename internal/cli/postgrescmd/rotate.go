package postgrescmd

import (
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/kinds"
	"devctl/internal/ops/postgresops"
	"devctl/stacks"
)

func newRotateCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	var timeout time.Duration
	var secrets bool
	cmd := &cobra.Command{
		Use:   "rotate NAME[/DATABASE]",
		Short: "Rotate the password of a database",
		Long: `Gives the user of a database a new password, and waits until it works. The old one stops working at once, but open
connections stay. Services that name the database then restart with the new URL, as in a deployment.`,
		Example: `  devctl postgres rotate shop
  devctl postgres rotate shop/reports --yes --show-secrets`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              named(true),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: sess.Asking(func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			name := args[0]
			return sess.WithControllers(ctx, func(c session.Cluster, out *stacks.Outputs) error {
				users, err := sess.MayChange(ctx, c, kinds.Data{Kind: kinds.Database, Name: name})
				if err != nil {
					return err
				}
				question := "Replace the password of " + name + "? Its services restart, and other clients need the new URL."
				if err := sess.Prompt().Confirm(ctx, view.WithUsers(question, users)); err != nil {
					return err
				}

				defer sess.Display().Close()
				server, err := postgresops.Rotate(ctx, sess.Stack(c), name, timeout)
				if err != nil {
					return err
				}
				return writeServer(sess, format, newServerView(out.Endpoint.Address, server, secrets))
			})
		}),
	}
	cmd.Flags().BoolVar(&secrets, "show-secrets", false, "show the new password")
	cmdutil.AddTimeout(cmd, &timeout, 2*time.Minute, "how long to wait until the new password works")
	cmdutil.AddFormat(cmd, &format)
	return cmd
}
