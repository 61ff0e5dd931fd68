package backupcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/stacks"
)

func newBackupPruneCommand(sess *session.Session) *cobra.Command {
	var keep int
	cmd := &cobra.Command{
		Use:   "prune",
		Short: "Delete the older backups on your own servers",
		Long: `Frees space on servers that have no bucket for backups. The latest backups stay, with all that they build on, and so
does the last copy of each database and volume. PostgreSQL can no longer be restored to other times before them.
Its log since the last base backup stays too: "backup create --full" takes a new one.

To keep fewer backups from now on, lower devctl:backups.keep.`,
		Example: `  devctl backup prune
  devctl backup prune --keep-last 1`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if keep < 1 {
				return cmdutil.Usagef(cmd, "--keep-last must be at least 1, because the last backup always stays")
			}
			return sess.WithControllers(cmd.Context(), func(c session.Cluster, _ *stacks.Outputs) error {
				return pruneBackups(cmd.Context(), sess, c, keep)
			})
		},
	}
	cmd.Flags().IntVar(&keep, "keep-last", 2, "how many of the latest backups stay")
	return cmd
}

func pruneBackups(ctx context.Context, sess *session.Session, c session.Cluster, keep int) error {
	question := fmt.Sprintf("Delete all backups except the latest %d? This cannot be undone.", keep)
	if err := sess.Prompt().Confirm(ctx, question); err != nil {
		return err
	}

	before, err := ops.Ask(ctx, func(ctx context.Context) (time.Time, error) {
		return c.PruneBackups(ctx, api.PruneRequest{Keep: keep})
	})
	if err != nil {
		return err
	}
	sess.Say("The servers now delete the backups from before %s that no later one needs. %s shows the rest.",
		before.UTC().Format(time.RFC3339), sess.Command("backup list"))
	return nil
}
