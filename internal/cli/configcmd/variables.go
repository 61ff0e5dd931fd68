package configcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

type setOptions struct {
	plain, secret bool
	file          string
	format        output.Format
}

// kind returns the one that the flags ask for, or "".
func (o setOptions) kind() variables.Kind {
	switch {
	case o.plain:
		return variables.Plain
	case o.secret:
		return variables.Secret
	}
	return ""
}

func newConfigSetCommand(sess *session.Session) *cobra.Command {
	var opts setOptions
	cmd := &cobra.Command{
		Use:   "set NAME=VALUE...",
		Short: "Set environment variables of your services",
		Long: `Writes plain variables to the stack's file, such as .env.prod, and encrypts secret ones in stacks/Pulumi.STACK.secrets.
It prints where each went. The next "devctl deploy" applies the change. Commit both files.

A secret stays one. Otherwise the name and the value decide, unless you add --plain or --secret. With one of these
flags, a name without a value moves the variable, and keeps the value that your services get.

--file reads a .env file or the output of "heroku config -s", and keeps that file out of git, builds and mounts.
Arguments are visible in the shell's history: "devctl secrets set NAME" asks for the value instead.`,
		Example: `  devctl config set LOG_LEVEL=info STRIPE_KEY="$KEY" -s prod
  devctl config set --plain SMTP_AUTH=login
  devctl config set --secret MAIL_USER
  heroku config -s | devctl config set --file - -s prod`,
		Annotations:       cmdutil.Needs(cmdutil.Project),
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              func(cmd *cobra.Command, args []string) error { return runConfigSet(cmd, sess, args, opts) },
	}
	cmd.Flags().BoolVar(&opts.plain, "plain", false, "do not encrypt them, even if they look secret")
	cmd.Flags().BoolVar(&opts.secret, "secret", false, "encrypt them, even if they look plain")
	cmd.MarkFlagsMutuallyExclusive("plain", "secret")
	cmd.Flags().StringVar(&opts.file, "file", "", "read variables from this `FILE`, or from stdin for -")
	cmdutil.AddFormat(cmd, &opts.format)
	return cmd
}

func runConfigSet(cmd *cobra.Command, sess *session.Session, args []string, opts setOptions) error {
	if (len(args) == 0) == (opts.file == "") {
		return cmdutil.Usagef(cmd, "give either NAME=VALUE or --file: usage: %s", cmd.UseLine())
	}
	spec, projects, err := readVariables(cmd.Context(), sess)
	if err != nil {
		return err
	}

	change := projects.Change()
	if opts.file != "" {
		values, err := sess.ReadValues(opts.file)
		if err != nil {
			return err
		}
		skipped, err := change.SetAll(values, opts.kind())
		if err != nil {
			return unchanged(cmd, err)
		}
		if len(skipped) > 0 {
			sess.Say("Skipped %s, which the managed databases provide.", strings.Join(skipped, ", "))
		}
	}
	for _, arg := range args {
		if err := setArgument(spec, change, arg, opts.kind()); err != nil {
			return unchanged(cmd, err)
		}
	}

	if err := sess.ChangeVariables(cmd.Context(), spec, change); err != nil {
		return err
	}
	warnOfUnused(sess, projects, change.Results)
	return writeVariables(sess, opts.format, change.Results)
}

// setArgument adds NAME=VALUE or NAME to a change.
func setArgument(spec *stacks.Spec, change *variables.Change, arg string, kind variables.Kind) error {
	name, value, given := strings.Cut(arg, "=")
	switch {
	case !given && kind == "":
		return fmt.Errorf("write NAME=VALUE, or let `devctl -s %s secrets set NAME` ask for the value", spec.Stack)
	case !given:
		if err := variables.CheckName(name); err != nil {
			return err
		}
		return change.Move(name, kind, spec.SecretVariables)
	}
	if err := variables.Check(name, value); err != nil {
		return err
	}
	return change.Set(name, value, kind)
}

// warnOfUnused names the variables that a deploy would not give to any service.
func warnOfUnused(sess *session.Session, projects variables.Projects, set []variables.Variable) {
	var unused []string
	for _, v := range set {
		if !projects.Reaches(v.Name) {
			unused = append(unused, v.Name)
		}
	}
	if len(unused) > 0 {
		sess.Warnf("no service gets %s. Add `env_file: .env` or `environment: [%s]` to a service.", strings.Join(unused, ", "), unused[0])
	}
}

func newConfigUnsetCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "unset NAME...",
		Short: "Remove environment variables of your services",
		Long: `Removes plain and secret variables. If your Compose files or your .env have one, the stack's file gets a line with only
its name, which says that the stack leaves it out. The next "devctl deploy" applies the change.`,
		Example:           "  devctl config unset DEBUG OLD_TOKEN -s prod",
		Annotations:       cmdutil.Needs(cmdutil.Project),
		Args:              cmdutil.AtLeastOne("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              func(cmd *cobra.Command, args []string) error { return runConfigUnset(cmd, sess, args, format) },
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func runConfigUnset(cmd *cobra.Command, sess *session.Session, names []string, format output.Format) error {
	spec, projects, err := readVariables(cmd.Context(), sess)
	if err != nil {
		return err
	}

	change := projects.Change()
	for _, name := range names {
		if err := change.Unset(name); err != nil {
			return unchanged(cmd, err)
		}
	}
	if err := sess.ChangeVariables(cmd.Context(), spec, change); err != nil {
		return err
	}
	return writeVariables(sess, format, change.Results)
}

func newConfigListCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the environment variables of your services, with their sources",
		Long: `Lists each variable of the stack as plain, secret, left out or missing, and says where it comes from. It shows what
the next deploy would use, but not the values that your Compose files write themselves.

It masks secrets, and values from your shell. "devctl secrets get NAME" prints a secret.`,
		Example: `  devctl config list -s prod
  devctl config list -o json | jq -r '.[] | select(.kind == "missing") | .name'`,
		Annotations: cmdutil.Needs(cmdutil.Project),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, projects, err := readVariables(cmd.Context(), sess)
			if err != nil {
				return err
			}
			sess.Warn(projects.Mistakes())
			return writeVariables(sess, format, projects.List())
		},
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func readVariables(ctx context.Context, sess *session.Session) (*stacks.Spec, variables.Projects, error) {
	spec, err := sess.OwnSpec()
	if err != nil {
		return nil, nil, err
	}
	projects, err := sess.ReadVariables(ctx, spec)
	return spec, projects, err
}

func unchanged(cmd *cobra.Command, err error) error {
	return cmdutil.Usagef(cmd, "nothing was changed: %w", err)
}

func writeVariables(sess *session.Session, format output.Format, all []variables.Variable) error {
	const width = 60
	style := sess.OutStyle()
	g := output.NewGrid("NAME", "KIND", "FROM", "VALUE")
	for _, v := range all {
		kind, value := string(v.Kind), ""
		switch {
		case v.Value != nil:
			value = output.Cut(strings.Join(strings.Fields(*v.Value), " "), width)
		case v.Kind == variables.Missing:
			kind = style.Bad(kind)
		case v.Kind != variables.LeftOut:
			value = style.Faint("[secret]")
		}
		g.Row(v.Name, kind, v.From, value)
	}
	return sess.WriteList(format, append([]variables.Variable{}, all...), g, "The stack has no variables.")
}
