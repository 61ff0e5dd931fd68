package backupcmd

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/stacks"
)

func newBackupVerifyCommand(sess *session.Session) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Let the stack verify its latest backup now",
		Long: `Lets the controllers read all files that their latest backup needs against the checksums, as they do once a week.
If a file is lost or damaged, it exits with 1, and they take a full backup. If you interrupt devctl, they continue.
"check" does more: it restores a backup into the real engines on your machine.`,
		Example:     `  devctl backup verify`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return sess.WithStack(cmd.Context(), func(s ops.Stack, _ *stacks.Outputs) error {
				task, err := backups.Verify(cmd.Context(), s, timeout)
				if err == nil {
					sess.Say("All files of backup %s match their checksums.", task.Backup)
				}
				return err
			})
		},
	}
	cmdutil.AddTimeout(cmd, &timeout, time.Hour, "how long to wait for the result")
	return cmd
}

// listTimeout is short, because the list matters most when the controllers are lost.
const listTimeout = 5 * time.Second

// addVerifications adds what the controllers know about the backups. It adds nothing if they do not respond.
func addVerifications(ctx context.Context, sess *session.Session, all []backups.Stored) {
	if len(all) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	_ = sess.WithControllers(ctx, func(c session.Cluster, _ *stacks.Outputs) error {
		known, err := c.ListBackups(ctx)
		backups.AddVerifications(all, known)
		return err
	})
}

func verificationText(v api.Verification, now time.Time) string {
	switch {
	case v.Time.IsZero():
		return "never"
	case v.Damage != "":
		return "damaged"
	}
	return view.Age(now.Sub(v.Time)) + " ago"
}
