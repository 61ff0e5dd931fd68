package stackcmd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/stacks"
)

type stackInitOptions struct {
	format output.Format
	from   string
}

func newStackInitCommand(d *session.Session) *cobra.Command {
	var opts stackInitOptions
	cmd := &cobra.Command{
		Use:   "init NAME --from " + strings.Join(stacks.Providers(), "|"),
		Short: "Create the spec of a new stack from an example",
		Long: `Writes stacks/Pulumi.NAME.yaml from the example for a provider. It chooses a domain and a network that no other
stack of the project uses, and lists the values that you must fill in. It never overwrites a file. Outside a
project, it also creates one: a Pulumi.yaml next to the stacks folder.`,
		Example: `  devctl stack init alpha --from local && devctl up -s alpha
  devctl stack init prod --from aws
  devctl stack init prod --from aws -o json | jq -r '.edit[].key'`,
		Args:              session.Exactly("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.from == "" {
				return session.Usagef(cmd, "--from is missing: use %s", strings.Join(stacks.Providers(), ", "))
			}
			return runStackInit(cmd, d, args[0], opts)
		},
	}
	cmd.Flags().StringVar(&opts.from, "from", "", "provider whose example to start from: "+strings.Join(stacks.Providers(), ", "))
	session.MustRegister(cmd, "from", cobra.FixedCompletions(stacks.Providers(), cobra.ShellCompDirectiveNoFileComp))
	session.AddFormat(cmd, &opts.format)
	return cmd
}

func runStackInit(cmd *cobra.Command, d *session.Session, name string, opts stackInitOptions) error {
	project, err := stacks.FindProject(d.Global.Dir)
	if err != nil {
		return err
	}
	created, err := project.Create(d.Global.Dir, name, opts.from)
	if err != nil {
		return notCreated(cmd, name, err)
	}
	if err := output.Write(d.Streams.Out, opts.format, created, func(w io.Writer) error { return writeCreated(w, d, created) }); err != nil {
		return err
	}
	return nil
}

// notCreated explains why the spec of a new stack was not written.
func notCreated(cmd *cobra.Command, name string, err error) error {
	var file *fs.PathError
	switch {
	case errors.As(err, &file) && errors.Is(err, fs.ErrExist):
		return ops.WithNext(fmt.Errorf("%s already exists, nothing was written", file.Path), "choose another name, or edit that file")
	case errors.As(err, &file):
		return fmt.Errorf("write the spec of stack %q: %w", name, err)
	default:
		return &session.UsageError{Command: cmd.CommandPath(), Err: err}
	}
}

// writeCreated reports a new spec and the next steps.
func writeCreated(w io.Writer, d *session.Session, c *stacks.Created) error {
	s := d.OutStyle()
	lines := []string{fmt.Sprintf("Wrote %s from the example for %s: network %s, domain %s.", s.Bold(c.File), c.From, c.CIDR, c.Domain)}
	if c.Project != "" {
		lines = append(lines, "Wrote "+c.Project+", which makes this folder a project. The project also has the stack local.")
	}
	if len(c.Edit) > 0 {
		lines = append(lines, "", "Fill in these values:")
		g := output.NewGrid()
		for _, edit := range c.Edit {
			sentence, _, _ := strings.Cut(edit.Doc, ". ")
			g.Row(fmt.Sprintf("  %s:%d", c.File, edit.Line), edit.Key, s.Faint("# "+strings.TrimSuffix(sentence, ".")))
		}
		lines = append(lines, g.Lines()...)
	}
	lines = append(lines, "", "Then:")
	then := output.NewGrid()
	on := *d
	on.Global.Stack = c.Stack
	then.Row("  "+on.Command("config check"), s.Faint("# check the spec"))
	if d.Driver(c.From).Account != nil {
		then.Row("  "+on.Command("secrets ls"), s.Faint("# show missing credentials"))
	}
	then.Row("  "+on.Command("preview"), s.Faint("# show what up creates"))
	then.Row("  "+on.Command("up"), s.Faint("# create the stack"))
	return output.WriteLines(w, append(lines, then.Lines()...))
}
