package postgrescmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/postgresops"
	"devctl/stacks"
)

func newPromoteCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "promote NAME",
		Short: "Force a failover to the best surviving member",
		Long: `Promotes a member of a server that has no primary, after you have confirmed it. Use it when too few members are left to
elect one. It chooses the running member with the latest commits, and needs no backup.

That member may lack commits that clients have seen confirmed. They are lost for good, even if the old primary
returns. So first try to start the missing nodes. Until a replica is in sync again, commits are on one disk.

It refuses while the server has a primary. "postgres switchover" moves that one.`,
		Example: `  devctl postgres promote shop
  devctl postgres promote shop --yes`,
		Annotations:       cmdutil.Needs(cmdutil.State),
		Args:              named(false),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: sess.Asking(func(cmd *cobra.Command, args []string) error {
			return runPromote(cmd.Context(), sess, args[0], timeout, format)
		}),
	}
	cmdutil.AddTimeout(cmd, &timeout, 5*time.Minute, "how long to wait for the new primary")
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func runPromote(ctx context.Context, sess *session.Session, name string, timeout time.Duration, format output.Format) error {
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	plan, err := postgresops.PlanPromotion(ctx, sess.Stack(c), name)
	if err != nil {
		return err
	}
	sess.Warnf("%s", describeRisk(plan, sess.Now()))
	if err := sess.Prompt().Confirm(ctx, fmt.Sprintf("Make the member on %s the primary of %s?", plan.Node, name)); err != nil {
		return err
	}
	return sess.WithStack(ctx, func(s ops.Stack, out *stacks.Outputs) error {
		server, err := postgresops.Promote(ctx, s, name, plan.Node, out.Endpoint.Address, timeout)
		if err != nil {
			return err
		}
		if len(plan.Missing) > 0 {
			s.Say("Commits are on one disk until a replica is in sync. If you have replaced machines, run %s.", sess.Command("up"))
		}
		return writeServer(sess, format, newServerView(out.Endpoint.Address, server, false))
	})
}

// describeRisk says which commits a promotion can lose.
func describeRisk(plan api.PostgresPromotion, now time.Time) string {
	text := "the member on " + plan.Node + " may lack confirmed commits, which are then lost for good."
	if !plan.LastCommit.IsZero() {
		age := now.Sub(plan.LastCommit).Round(time.Second)
		text += fmt.Sprintf(" Its last commit is from %s (%s ago).", plan.LastCommit.Format(time.RFC3339), age)
	}
	if len(plan.Missing) > 0 {
		text += " Later ones can only be on " + strings.Join(plan.Missing, ", ") + ", where no member runs with data."
	}
	return text
}
