package stackcmd

import (
	"slices"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/stacks"
)

func newStackSelectCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "select NAME",
		Short: "Select the stack that commands use",
		Long: `Selects the stack for this project, on this machine. Every command uses it, unless --stack or DEVCTL_STACK names
another one. "devctl stack select local" selects the default stack again.`,
		Example: `  devctl stack select staging
  devctl status                  # shows staging
  devctl status -s prod          # shows prod`,
		Annotations:       cmdutil.Needs(cmdutil.State),
		Args:              cmdutil.Exactly("NAME"),
		ValidArgsFunction: firstStack(sess),
		RunE:              func(_ *cobra.Command, args []string) error { return runStackSelect(sess, args[0]) },
	}
}

func runStackSelect(sess *session.Session, stack string) error {
	project, names, err := sess.Stacks()
	if err != nil {
		return err
	}
	if !slices.Contains(names, stack) {
		return ops.WithNext(&stacks.NotFoundError{Stack: stack, Project: project, Existing: names}, sess.Command("stack list")+" lists the stacks")
	}
	if err := sess.Remember(project, stack); err != nil {
		return err
	}
	sess.Say("Commands in this project now use stack %s, unless --stack or DEVCTL_STACK names another one.", stack)
	return nil
}

// firstStack offers the stacks of the project as the only argument.
func firstStack(sess *session.Session) cobra.CompletionFunc {
	all := completion.Stacks(sess)
	return func(cmd *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return all(cmd, args, toComplete)
	}
}
