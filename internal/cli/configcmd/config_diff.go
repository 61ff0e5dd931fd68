package configcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/stacks"
)

func newConfigDiffCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "diff STACK STACK",
		Short: "Show the differences between two stacks",
		Long: `Compares the specs and the services of two stacks key by key, with defaults applied. It only reads the project's
files. Secrets that differ are named, but never shown.`,
		Example: `  devctl config diff staging prod
  devctl config diff staging prod -o json | jq -r '.[].key'`,
		Annotations:       cmdutil.Needs(cmdutil.State),
		Args:              cmdutil.Exactly("STACK", "STACK"),
		ValidArgsFunction: completeTwoStacks(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runConfigDiff(cmd.Context(), sess, args[0], args[1], format)
		},
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func runConfigDiff(ctx context.Context, sess *session.Session, left, right string, format output.Format) error {
	project, err := stacks.FindProject(sess.Global.Dir)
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
	sess.Variables.Offline = true
	sess.Unlock(l)
	sess.Unlock(r)
	differences := stacks.Diff(l, r)
	services, missing, err := sess.Services().Diff(ctx, l, r)
	if err != nil {
		sess.Warnf("the services are not compared: %s", err)
	} else if len(missing) > 0 {
		sess.Say("Not compared, because this machine lacks them: %s.", strings.Join(missing, ", "))
	}
	differences = append(differences, services...)
	if len(differences) == 0 {
		return sess.Write(format, differences, fmt.Sprintf("The specs of %s and %s do not differ.", left, right))
	}
	return sess.Write(format, differences, diffTable(left, right, differences)...)
}

// diffTable returns the lines of a table with at most 120 columns. Long values continue below.
func diffTable(left, right string, differences []stacks.Difference) []string {
	const width = 38
	g := output.NewGrid("KEY", output.Cut(left, width), output.Cut(right, width))
	for _, d := range differences {
		rest := [3]string{d.Key, stacks.FormatValue(d.Left), stacks.FormatValue(d.Right)}
		for blank := ""; rest != [3]string{}; blank = " " { // only the first line marks a missing value
			var cells [3]string
			for i := range cells {
				cells[i], rest[i] = cutLine(rest[i], width)
				cells[i] = cmp.Or(cells[i], blank)
			}
			g.Row(cells[:]...)
		}
	}
	return lists.Map(g.Lines(), func(line string) string { return strings.TrimRight(line, " ") })
}

// cutLine cuts a text after at most width characters, if possible after a word or a part of a key.
func cutLine(text string, width int) (line, rest string) {
	text = strings.ReplaceAll(text, "\n", " ")
	characters := []rune(text)
	if len(characters) <= width {
		return text, ""
	}
	line = string(characters[:width])
	if at := cmp.Or(strings.LastIndex(line, " ")+1, strings.LastIndexAny(line, ".,")+1); at > 0 {
		line = line[:at]
	}
	return strings.TrimSpace(line), text[len(line):]
}

// completeTwoStacks offers a stack for the first argument and another one for the second.
func completeTwoStacks(sess *session.Session) cobra.CompletionFunc {
	all := completion.Stacks(sess)
	return func(cmd *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		offers, directive := all(cmd, args, toComplete)
		rest := lists.Filter(offers, func(offer cobra.Completion) bool {
			return len(args) < 2 && (len(args) == 0 || offer != args[0])
		})
		return rest, directive
	}
}
