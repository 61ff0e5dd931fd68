// Package completion offers stacks, nodes, services and volumes to the shell. It offers nothing after an error, because
// the shell cannot show the error.
package completion

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/session"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// Stacks offers the stacks of the project.
func Stacks(sess *session.Session) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		_, names, _ := sess.Stacks()
		return startingWith(toComplete, names), cobra.ShellCompDirectiveNoFileComp
	}
}

// Nodes offers the nodes of the stack as the only argument.
func Nodes(sess *session.Session) cobra.CompletionFunc {
	return FromSpec(sess, func(spec *stacks.Spec, args []string) []string {
		if len(args) > 0 {
			return nil
		}
		return lists.Map(spec.AllNodes(), func(id api.Identity) string {
			return cobra.CompletionWithDesc(id.Name, string(id.Role)+" in zone "+id.Zone)
		})
	})
}

// Services offers the stack's own services as the first argument.
func Services(sess *session.Session) cobra.CompletionFunc {
	return FromSpec(sess, func(spec *stacks.Spec, args []string) []string {
		if len(args) > 0 {
			return nil
		}
		services, _ := sess.Services().Load(spec, &compose.Vault{})
		return session.ServiceNames(services)
	})
}

// Volumes offers the volumes of the stack's Compose files as the first argument. The second one is a file.
func Volumes(sess *session.Session) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveDefault
		}
		return FromSpec(sess, func(spec *stacks.Spec, _ []string) []string {
			services, _ := sess.Services().Load(spec, &compose.Vault{})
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

// Targets offers nodes and the stack's own services as the first argument.
func Targets(sess *session.Session) cobra.CompletionFunc {
	nodes, services := Nodes(sess), Services(sess)
	return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		offers, directive := nodes(cmd, args, word)
		more, _ := services(cmd, args, word)
		return append(offers, more...), directive
	}
}

// FromSpec offers names that only depend on the spec.
func FromSpec(sess *session.Session, offer func(*stacks.Spec, []string) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		if err := sess.Bind(cmd); err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		spec, err := sess.Spec()
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return startingWith(toComplete, offer(spec, args)), cobra.ShellCompDirectiveNoFileComp
	}
}

func startingWith(word string, offers []string) []string {
	return slices.DeleteFunc(offers, func(offer string) bool { return !strings.HasPrefix(offer, word) })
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
