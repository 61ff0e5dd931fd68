package commands

import (
	"io"
	"slices"

	"github.com/spf13/cobra"

	"devctl/internal/base/suggest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
)

func newCompletionCommand(sess *session.Session) *cobra.Command {
	shells := []string{"bash", "zsh", "fish", "powershell"}
	cmd := &cobra.Command{
		Use:   "completion bash|zsh|fish|powershell",
		Short: "Print a completion script for a shell",
		Long: `Prints the script that lets a shell complete devctl's commands, flags, stacks, nodes, units and roles. Completion
only reads the spec, and does not contact the cluster.`,
		Example: `  source <(devctl completion bash)                        # this shell
  devctl completion bash > /etc/bash_completion.d/devctl  # every shell
  devctl completion zsh > "${fpath[1]}/_devctl"
  devctl completion fish > ~/.config/fish/completions/devctl.fish
  devctl completion powershell | Out-String | Invoke-Expression`,
		Annotations: cmdutil.Needs(cmdutil.NoStack),
		ValidArgs:   shells,
		Args: func(cmd *cobra.Command, args []string) error {
			if err := cmdutil.Exactly("a shell")(cmd, args); err != nil {
				return err
			}
			if !slices.Contains(shells, args[0]) {
				return cmdutil.Usagef(cmd, "there is no completion for %q%s (shells: bash, zsh, fish, powershell)", args[0], suggest.Hint(args[0], shells))
			}
			return nil
		},
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		root, out := cmd.Root(), sess.Streams.Out
		switch args[0] {
		case "bash":
			if _, err := io.WriteString(out, completion.BashWords); err != nil {
				return err
			}
			return root.GenBashCompletionV2(out, true)
		case "zsh":
			return root.GenZshCompletion(out)
		case "fish":
			return root.GenFishCompletion(out, true)
		default:
			return root.GenPowerShellCompletionWithDesc(out)
		}
	}
	return cmd
}
