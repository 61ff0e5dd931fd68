package cli

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/base/suggest"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// Completions offer nothing after an error, because the shell cannot show the error.

// completeStacks offers the stacks of the project.
func completeStacks(d *deps) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		project, err := stacks.FindProject(d.global.dir)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		names, err := project.Stacks()
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return startingWith(toComplete, names), cobra.ShellCompDirectiveNoFileComp
	}
}

func startingWith(word string, offers []string) []string {
	return slices.DeleteFunc(offers, func(offer string) bool { return !strings.HasPrefix(offer, word) })
}

// completeNodes offers the nodes of the stack as the only argument.
func completeNodes(d *deps) cobra.CompletionFunc {
	return completeSpec(d, func(spec *stacks.Spec, args []string) []string {
		if len(args) > 0 {
			return nil
		}
		var offers []string
		for _, id := range spec.AllNodes() {
			offers = append(offers, cobra.CompletionWithDesc(id.Name, string(id.Role)+" in zone "+id.Zone))
		}
		return offers
	})
}

// completeServices offers the stack's own services as the first argument.
func completeServices(d *deps) cobra.CompletionFunc {
	return completeSpec(d, func(spec *stacks.Spec, args []string) []string {
		if len(args) > 0 {
			return nil
		}
		services, _ := d.services().Load(spec, &compose.Vault{})
		return serviceNames(services)
	})
}

// completeVolumes offers the volumes of the stack's Compose files as the first argument. The second one is a file.
func completeVolumes(d *deps) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveDefault
		}
		return completeSpec(d, func(spec *stacks.Spec, _ []string) []string {
			services, _ := d.services().Load(spec, &compose.Vault{})
			var names []string
			for _, s := range services {
				for _, v := range s.Volumes {
					names = append(names, v.Name)
				}
			}
			return names
		})(cmd, args, word)
	}
}

// completeTargets offers nodes and the stack's own services as the first argument.
func completeTargets(d *deps) cobra.CompletionFunc {
	nodes, services := completeNodes(d), completeServices(d)
	return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		offers, directive := nodes(cmd, args, word)
		more, _ := services(cmd, args, word)
		return append(offers, more...), directive
	}
}

// completeLogs offers nodes and units as the first argument. After that it offers units that were not given yet.
func completeLogs(d *deps) cobra.CompletionFunc {
	return completeSpec(d, func(spec *stacks.Spec, args []string) []string {
		var offers []string
		if len(args) == 0 {
			offers = ops.NodeNames(spec)
		}
		services, _ := d.services().Load(spec, &compose.Vault{})
		for _, unit := range append(serviceNames(services), unitNames(spec)...) {
			if !slices.Contains(args, unit) {
				offers = append(offers, unit)
			}
		}
		return offers
	})
}

// completeSpec offers names that only depend on the spec.
func completeSpec(d *deps, offer func(*stacks.Spec, []string) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		if err := d.bind(cmd); err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		spec, err := d.spec()
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return startingWith(toComplete, offer(spec, args)), cobra.ShellCompDirectiveNoFileComp
	}
}

// bashWords defines the one function that the bash script needs from the package bash-completion, which a fresh Debian
// does not have. It must come first. An existing function is kept.
const bashWords = `if ! declare -F _get_comp_words_by_ref >/dev/null; then
    _get_comp_words_by_ref() {
        local line=${COMP_LINE:0:COMP_POINT} # COMP_WORDS has three words for --flag=value
        read -ra words <<<"$line"
        [[ $line == *" " ]] && words+=("")
        cword=$((${#words[@]} - 1))
        cur=${words[cword]} prev=${words[cword-1]}
    }
fi

`

func newCompletionCommand(d *deps) *cobra.Command {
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
		ValidArgs: shells,
		Args: func(cmd *cobra.Command, args []string) error {
			if err := exactly("a shell")(cmd, args); err != nil {
				return err
			}
			if !slices.Contains(shells, args[0]) {
				return usagef(cmd, "there is no completion for %q%s (shells: bash, zsh, fish, powershell)", args[0], suggest.Hint(args[0], shells))
			}
			return nil
		},
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		root, out := cmd.Root(), d.streams.Out
		switch args[0] {
		case "bash":
			if _, err := io.WriteString(out, bashWords); err != nil {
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

func serviceNames(services []compose.Service) []string {
	var names []string
	for _, s := range services {
		names = append(names, s.Name)
	}
	return names
}
