package configcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/stacks"
)

func newConfigDiffCommand(d *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "diff STACK STACK",
		Short: "Show the differences between two specs",
		Long:  `Compares the specs of two stacks key by key, with defaults applied. It only reads the spec files.`,
		Example: `  devctl config diff staging prod
  devctl config diff staging prod -o json | jq -r '.[].key'`,
		Args:              session.Exactly("STACK", "STACK"),
		ValidArgsFunction: completeTwoStacks(d),
		RunE:              func(_ *cobra.Command, args []string) error { return runConfigDiff(d, args[0], args[1], format) },
	}
	session.AddFormat(cmd, &format)
	return cmd
}

func runConfigDiff(d *session.Session, left, right string, format output.Format) error {
	project, err := stacks.FindProject(d.Global.Dir)
	if err != nil {
		return err
	}
	l, err := project.Load(left)
	if err != nil {
		return err
	}
	r, err := project.Load(right)
	if err != nil {
		return err
	}
	differences := stacks.Diff(l, r)
	return output.Write(d.Streams.Out, format, differences, func(w io.Writer) error {
		if len(differences) == 0 {
			_, err := fmt.Fprintf(w, "The specs of %s and %s do not differ.\n", left, right)
			return err
		}
		g := output.NewGrid("KEY", left, right)
		for _, difference := range differences {
			g.Row(difference.Key, specValue(difference.Left), specValue(difference.Right))
		}
		return g.Write(w)
	})
}

// specValue formats a value of a spec on one line, as in YAML.
func specValue(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case []string:
		return "[" + strings.Join(v, ", ") + "]"
	default:
		return fmt.Sprint(v)
	}
}

// completeTwoStacks offers a stack for the first argument and another one for the second.
func completeTwoStacks(d *session.Session) cobra.CompletionFunc {
	all := session.CompleteStacks(d)
	return func(cmd *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		offers, directive := all(cmd, args, toComplete)
		var rest []string
		for _, offer := range offers {
			if len(args) < 2 && (len(args) == 0 || offer != args[0]) {
				rest = append(rest, offer)
			}
		}
		return rest, directive
	}
}
