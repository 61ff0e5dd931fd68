// Package cloudcmd has the commands that prepare a cloud account for a stack.
package cloudcmd

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
)

// NewCloudCommand returns `devctl cloud`.
func NewCloudCommand(sess *session.Session) *cobra.Command {
	return cmdutil.NewGroup(&cobra.Command{
		Use:     "cloud",
		Short:   "Prepare a cloud account for a stack",
		Long:    "Creates what a stack needs in a cloud account before its first update, and prints the permissions for it.",
		Example: "  devctl cloud setup -s prod",
	}, newSetupCommand(sess), newPolicyCommand(sess))
}

func newPolicyCommand(sess *session.Session) *cobra.Command {
	uses := []string{"preview", "up"}
	return &cobra.Command{
		Use:   "policy preview|up",
		Short: "Print the IAM policy for previews or for updates",
		Long: `Prints an IAM policy for a stack on AWS, with the region, buckets, key and zone of its spec. It needs no credentials.

The policy for "preview" changes nothing, but it reads the state with all its secrets. The policy for "up" also
covers deploy, roll, recover and destroy. It can give the stack's machines any permission, so it is only for admins.`,
		Example: `  devctl cloud policy preview -s prod
  devctl cloud policy up -s prod > policy.json`,
		Annotations:       cmdutil.Needs(cmdutil.State),
		Args:              cmdutil.Exactly("COMMAND"),
		ValidArgsFunction: cobra.FixedCompletions(uses, cobra.ShellCompDirectiveNoFileComp),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(uses, args[0]) {
				return cmdutil.Usagef(cmd, "there is no policy for %.80q: use preview or up", args[0])
			}
			project, spec, err := sess.Project()
			if err != nil {
				return err
			}
			policy := sess.Driver(spec.Provider).Policy
			if policy == nil {
				return cmdutil.Usagef(cmd, "stack %q has the provider %s, which has no policies", spec.Stack, spec.Provider)
			}
			_, err = fmt.Fprintln(sess.Streams.Out, policy(project.Name, spec, args[0] == "up"))
			return err
		},
	}
}
