package nodecmd

import (
	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/stacks"
)

// AddSwitchoverTarget adds --to, the node of a database's new primary. otherwise says which one it gets without the flag.
func AddSwitchoverTarget(sess *session.Session, cmd *cobra.Command, node *string, otherwise string) {
	cmd.Flags().StringVar(node, "to", "", "`node` of the new primary; without it, "+otherwise)

	nodes := func(spec *stacks.Spec, _ []string) []string { return ops.NodeNames(spec) }
	cmdutil.MustRegister(cmd, "to", completion.FromSpec(sess, nodes))
}
