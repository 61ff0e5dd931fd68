// Package cmdutil has the helpers for cobra commands that need no session: arguments, flags, usage errors and exit codes.
package cmdutil

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
)

// NewGroup creates a command that only has subcommands. A missing or unknown subcommand is an error, so scripts with a
// typo fail.
func NewGroup(cmd *cobra.Command, subcommands ...*cobra.Command) *cobra.Command {
	if cmd.Annotations == nil {
		cmd.Annotations = Needs(NoStack)
	}

	cmd.AddCommand(subcommands...)
	cmd.Args = cobra.ArbitraryArgs // RunE has a better error
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return Usagef(cmd, "%s needs a subcommand: %s", cmd.CommandPath(), strings.Join(SubcommandNames(cmd), ", "))
		}
		return UnknownCommand(cmd, args[0])
	}
	return cmd
}

// synonyms are the names of commands in other tools, with those that may do the same here.
var synonyms = map[string][]string{
	"apply": {"up"}, "create": {"up", "init"}, "new": {"init", "create"}, "init": {"stack init"}, "plan": {"preview"}, "diff": {"preview"},
	"down": {"destroy"}, "delete": {"destroy", "revoke"}, "remove": {"revoke"}, "rm": {"revoke"},
	"ps": {"status"}, "get": {"status", "show"}, "ls": {"stack list"}, "list": {"stack list"}, "validate": {"config check", "check"},
	"restart": {"service restart"}, "stop": {"stack stop"}, "start": {"stack start"},
}

func UnknownCommand(cmd *cobra.Command, name string) error {
	hint := suggest.Hint(name, SubcommandNames(cmd))
	for _, ours := range synonyms[name] {
		if _, rest, err := cmd.Find(strings.Fields(ours)); err == nil && len(rest) == 0 {
			hint = fmt.Sprintf("; did you mean %q?", ours)
			break
		}
	}
	return Usagef(cmd, "unknown command %q for %q%s", name, cmd.CommandPath(), hint)
}

func SubcommandNames(cmd *cobra.Command) []string {
	names := lists.Map(lists.Filter(cmd.Commands(), (*cobra.Command).IsAvailableCommand), (*cobra.Command).Name)
	slices.Sort(names)
	return names
}

// Usagef returns an error about wrong usage of cmd.
func Usagef(cmd *cobra.Command, format string, args ...any) error {
	return &UsageError{Command: cmd.CommandPath(), Err: fmt.Errorf(format, args...)}
}

// FlagError explains why a flag could not be parsed.
func FlagError(cmd *cobra.Command, err error) error {
	switch e := err.(type) {
	case *pflag.NotExistError:
		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				names = append(names, "--"+f.Name)
			}
		})
		if len(e.GetSpecifiedName()) == 1 {
			return Usagef(cmd, "unknown flag -%s of %q", e.GetSpecifiedName(), cmd.CommandPath())
		}
		name := "--" + e.GetSpecifiedName()
		return Usagef(cmd, "unknown flag %s of %q%s", name, cmd.CommandPath(), suggest.Hint(name, names))
	case *pflag.InvalidValueError:
		return Usagef(cmd, "--%s does not take %q: %w", e.GetFlag().Name, e.GetValue(), valid(e))
	case *pflag.ValueRequiredError:
		return Usagef(cmd, "--%s needs a value", e.GetFlag().Name)
	default:
		return Usagef(cmd, "%w", err)
	}
}

// valid says which values a flag takes, if a parser of the standard library rejected the value.
func valid(e *pflag.InvalidValueError) error {
	switch e.GetFlag().Value.Type() {
	case "bool":
		if errors.Is(e, strconv.ErrSyntax) { // a switch may take other values too
			return errors.New("use true or false")
		}
	case "int":
		return errors.New("use a whole number")
	case "duration":
		return errors.New("use a duration, for example 90s or 5m")
	}
	return e.Unwrap()
}

// Exactly requires one argument for each name. The names are those in the help.
func Exactly(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < len(names):
			return Usagef(cmd, "%s is missing: usage: %s", names[len(args)], cmd.UseLine())
		case len(args) > len(names):
			return Usagef(cmd, "unexpected argument %q: usage: %s", args[len(names)], cmd.UseLine())
		case slices.Contains(args, ""): // in a script, a variable may be unset
			return Usagef(cmd, "%s is empty: usage: %s", names[slices.Index(args, "")], cmd.UseLine())
		}
		return nil
	}
}

// AtLeastOne accepts one argument or more.
func AtLeastOne(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		return Exactly(slices.Repeat([]string{name}, max(1, len(args)))...)(cmd, args)
	}
}

// AtMostOne accepts one argument or none.
func AtMostOne(name string) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return Exactly(name)(cmd, args)
		}
		return nil
	}
}
