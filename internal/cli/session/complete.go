package session

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// Completions offer nothing after an error, because the shell cannot show the error.

// CompleteStacks offers the stacks of the project.
func CompleteStacks(d *Session) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		_, names, _ := d.Stacks()
		return startingWith(toComplete, names), cobra.ShellCompDirectiveNoFileComp
	}
}

func startingWith(word string, offers []string) []string {
	return slices.DeleteFunc(offers, func(offer string) bool { return !strings.HasPrefix(offer, word) })
}

// CompleteNodes offers the nodes of the stack as the only argument.
func CompleteNodes(d *Session) cobra.CompletionFunc {
	return CompleteSpec(d, func(spec *stacks.Spec, args []string) []string {
		if len(args) > 0 {
			return nil
		}
		return lists.Map(spec.AllNodes(), func(id api.Identity) string {
			return cobra.CompletionWithDesc(id.Name, string(id.Role)+" in zone "+id.Zone)
		})
	})
}

// CompleteServices offers the stack's own services as the first argument.
func CompleteServices(d *Session) cobra.CompletionFunc {
	return CompleteSpec(d, func(spec *stacks.Spec, args []string) []string {
		if len(args) > 0 {
			return nil
		}
		services, _ := d.Services().Load(spec, &compose.Vault{})
		return ServiceNames(services)
	})
}

// CompleteVolumes offers the volumes of the stack's Compose files as the first argument. The second one is a file.
func CompleteVolumes(d *Session) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveDefault
		}
		return CompleteSpec(d, func(spec *stacks.Spec, _ []string) []string {
			services, _ := d.Services().Load(spec, &compose.Vault{})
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

// CompleteTargets offers nodes and the stack's own services as the first argument.
func CompleteTargets(d *Session) cobra.CompletionFunc {
	nodes, services := CompleteNodes(d), CompleteServices(d)
	return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		offers, directive := nodes(cmd, args, word)
		more, _ := services(cmd, args, word)
		return append(offers, more...), directive
	}
}

// CompleteSpec offers names that only depend on the spec.
func CompleteSpec(d *Session, offer func(*stacks.Spec, []string) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		if err := d.Bind(cmd); err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		spec, err := d.Spec()
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return startingWith(toComplete, offer(spec, args)), cobra.ShellCompDirectiveNoFileComp
	}
}

// BashWords defines the one function that the bash script needs from the package bash-completion, which a fresh Debian
// does not have. It must come first. An existing function is kept.
const BashWords = `if ! declare -F _get_comp_words_by_ref >/dev/null; then
    _get_comp_words_by_ref() {
        local line=${COMP_LINE:0:COMP_POINT} # COMP_WORDS has three words for --flag=value
        read -ra words <<<"$line"
        [[ $line == *" " ]] && words+=("")
        cword=$((${#words[@]} - 1))
        cur=${words[cword]} prev=${words[cword-1]}
    }
fi

`

func ServiceNames(services []compose.Service) []string {
	return lists.Map(services, func(s compose.Service) string { return s.Name })
}
