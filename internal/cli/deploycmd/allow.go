package deploycmd

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/stacks"
)

// NewAllowCommand returns `devctl service allow`.
func NewAllowCommand(sess *session.Session) *cobra.Command {
	changes := lists.Map(api.DatabaseChanges(), func(change api.DatabaseChange) string { return string(change) })
	return &cobra.Command{
		Use:   "allow SERVICE CHANGE",
		Short: "Allow a refused change of a service with a database",
		Long: `The stack refuses some changes of a service that keeps a database in a volume, such as MySQL or MongoDB. This command
allows one of them, until the service next gets a new instance. Deploy afterwards.

  new-password   you have set the new password in the database itself
  new-hostname   the data need not be found under the old hostname
  older-image    you have restored the files, or the older image can use them; a stopped service starts with it
  no-backup      a new image may start without a backup
  new-major      the new image converts the files of another major version of PostgreSQL
  new-directory  the server may use another data directory
  first-start    the volume is complete, although its first start has not finished; this takes effect at once`,
		Example: `  devctl service allow db new-password
  devctl service allow db older-image`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly("SERVICE", "CHANGE"),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 1 {
				return changes, cobra.ShellCompDirectiveNoFileComp
			}
			if len(args) > 1 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return completion.Services(sess)(cmd, args, typed)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(changes, args[1]) {
				return cmdutil.Usagef(cmd, "unknown change %q: use %s", args[1], strings.Join(changes, ", "))
			}
			req := api.AllowRequest{Service: sess.ServiceNamesOf(args[:1])[0], Change: api.DatabaseChange(args[1])}
			return runAllow(cmd.Context(), sess, req)
		},
	}
}

func runAllow(ctx context.Context, sess *session.Session, req api.AllowRequest) error {
	return sess.WithControllers(ctx, func(c session.Cluster, _ *stacks.Outputs) error {
		_, err := ops.Ask(ctx, func(ctx context.Context) (struct{}, error) { return struct{}{}, c.Allow(ctx, req) })
		if err != nil {
			return err
		}

		if req.Change == api.FirstStart {
			sess.Say("The first start of %s counts as finished.", req.Service)
		} else {
			sess.Say("Allowed %s for the next deployment of %s.", req.Change, req.Service)
		}
		return nil
	})
}
