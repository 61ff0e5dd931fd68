package stackcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/ops/specedit"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

func newStackRemoveCommand(sess *session.Session) *cobra.Command {
	var keepSpec bool
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a stack that has no resources",
		Long: `Removes a stack's spec file, its entry in the state and its imported secrets. If the stack has resources, run
"devctl destroy" first. You must type the stack's name to confirm, unless you use --yes.`,
		Example: `  devctl destroy -s alpha && devctl stack delete alpha
  devctl stack delete alpha --keep-spec     # keeps stacks/Pulumi.alpha.yaml`,
		Annotations:       cmdutil.Needs(cmdutil.State),
		Args:              cmdutil.Exactly("NAME"),
		ValidArgsFunction: firstStack(sess),
		RunE: sess.Asking(func(cmd *cobra.Command, args []string) error {
			return runStackRemove(cmd.Context(), sess, args[0], keepSpec)
		}),
	}
	cmd.Flags().BoolVar(&keepSpec, "keep-spec", false, "keep the spec file")
	return cmd
}

func runStackRemove(ctx context.Context, sess *session.Session, stack string, keepSpec bool) error {
	project, names, err := sess.Stacks()
	if err != nil {
		return err
	}
	if err := project.CheckOwn(stack); err != nil {
		return err
	}

	hasSpec := slices.Contains(names, stack)
	state, err := sess.State(ctx, stack, false)
	if err != nil {
		return err
	}
	if !hasSpec && !state.Exists() {
		return &stacks.NotFoundError{Stack: stack, Project: project, Existing: names}
	}

	release, err := sess.States.Hold(stack, "stack delete")
	if err != nil {
		return err
	}
	defer release()

	leftovers := sess.Host.Leftovers
	if spec, err := project.Load(stack); err == nil && sess.Driver(spec.Provider).Host == nil {
		leftovers = nil
	}
	if err := stackstate.CheckEmpty(ctx, stack, state, leftovers); err != nil {
		sess.Global.Stack = stack // for the commands in the error
		return err
	}

	removesSpec := hasSpec && !keepSpec && project.Root != ""
	what := "the state and secrets of stack " + stack
	if removesSpec {
		what = "stack " + stack + " and its spec"
	}
	if err := sess.Prompt().ConfirmName(ctx, fmt.Sprintf("This removes %s.\nType the stack's name to continue: ", what), stack); err != nil {
		return err
	}

	if state.Exists() {
		if err := state.Remove(ctx); err != nil {
			return err
		}
	}
	if err := state.Forget(); err != nil {
		return err
	}

	if removesSpec {
		file, err := specedit.Delete(project, stack)
		if err != nil {
			return err
		}
		sess.Say("Removed %s.", file)
	}

	if sess.Global.Selected == stack && stack != session.DefaultStack {
		if err := sess.Remember(project, session.DefaultStack); err != nil {
			return err
		}
		sess.Say("Commands in this project use stack %s again.", session.DefaultStack)
	}

	sess.Say("Removed stack %s.", stack)
	return nil
}
