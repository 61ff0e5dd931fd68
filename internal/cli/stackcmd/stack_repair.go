package stackcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/engine"
)

func newStackRepairCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "repair NAME",
		Short: "Restore a corrupt state from its last good version",
		Long: `Replaces a state that is empty or truncated with its last complete version. A full disk can cause such damage, if the
state is in a directory. The command needs no free space, and changes neither machines nor a state that is complete.`,
		Example:           "  devctl stack repair prod",
		Annotations:       cmdutil.Needs(cmdutil.State),
		Args:              cmdutil.Exactly("NAME"),
		ValidArgsFunction: firstStack(sess),
		RunE:              func(cmd *cobra.Command, args []string) error { return runStackRepair(cmd.Context(), sess, args[0]) },
	}
}

func runStackRepair(ctx context.Context, sess *session.Session, stack string) error {
	release, err := sess.States.Hold(stack, "stack repair")
	if err != nil {
		return err
	}
	defer release()

	state, err := sess.State(ctx, stack, true)
	if err != nil {
		return err
	}
	if !state.Exists() {
		return fmt.Errorf("stack %q: %w", stack, engine.ErrNoStack)
	}

	restored, err := state.Repair()
	if err != nil {
		return err
	}
	if restored == nil {
		sess.Say("The state of stack %s is not damaged.", stack)
		return nil
	}
	sess.Global.Stack = stack // for the command in the message
	sess.Say("Restored the state of stack %s from %s. %s finishes an interrupted update.", stack, restored.Time.Format(time.RFC3339), sess.Command("up"))
	return nil
}
