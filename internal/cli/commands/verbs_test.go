package commands_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/commands"
)

func TestOneVerbForEachAction(t *testing.T) {
	t.Parallel()
	avoid := map[string][]string{
		"list":   {"ls", "ps"},
		"show":   {"get", "describe", "inspect", "info"},
		"create": {"add", "new"},
		"update": {"edit", "change", "modify"},
		"delete": {"rm", "remove", "del", "drop", "destroy", "unset"},
		"export": {"dump", "backup", "download"},
		"import": {"load", "upload"},
	}
	root := commands.NewRootCommand(clitest.NewWorld(t).Session)
	for _, cmd := range allCommands(root) {
		// These belong to a set: get prints the bare value, and unset can write a line that leaves the variable out.
		if path := cmd.CommandPath(); path == "devctl secrets get" || path == "devctl config unset" {
			continue
		}
		for verb, others := range avoid {
			if cmd.Parent() != root && slices.Contains(others, cmd.Name()) {
				t.Errorf("%s: call it %q, and keep a released name as an alias", cmd.CommandPath(), verb)
			}
		}
	}
}

func TestAVerbHasTheSameFlagsEverywhere(t *testing.T) {
	t.Parallel()
	needs := map[string]string{
		"list": "output", "show": "output",
		"create": "timeout", "update": "timeout", "start": "timeout", "restart": "timeout", "rotate": "timeout",
		"export": "timeout", "import": "timeout", "move": "timeout", "restore": "timeout",
	}
	exceptions := []string{
		"metrics show",          // prints Prometheus' format
		"etcd snapshot restore", // stopping halfway would leave the stack without main nodes
		// These copy one small file.
		"stack export", "stack import", "secrets export", "secrets import", "service import",
	}
	for _, cmd := range allCommands(commands.NewRootCommand(clitest.NewWorld(t).Session)) {
		path, flag := strings.TrimPrefix(cmd.CommandPath(), "devctl "), needs[cmd.Name()]
		if flag != "" && cmd.Flags().Lookup(flag) == nil && !slices.Contains(exceptions, path) {
			t.Errorf("%s lacks --%s", path, flag)
		}
	}
}

func TestAFlagHasOneTypeAndOneShorthand(t *testing.T) {
	t.Parallel()
	first := map[string]*pflag.Flag{}
	for _, cmd := range allCommands(commands.NewRootCommand(clitest.NewWorld(t).Session))[1:] {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			switch other := first[f.Name]; {
			case f.Hidden: // an alias
			case f.Name == "role": // of a user or of a node
			case f.Name == "force" && cmd.Name() == "restore": // takes the stack's name, because it deletes nodes
			case other == nil:
				first[f.Name] = f
			case other.Value.Type() != f.Value.Type() || other.Shorthand != f.Shorthand:
				t.Errorf("%s: --%s is a %s with the shorthand %q, elsewhere a %s with %q",
					cmd.CommandPath(), f.Name, f.Value.Type(), f.Shorthand, other.Value.Type(), other.Shorthand)
			}
		})
	}
}

func TestAliases(t *testing.T) {
	t.Parallel()
	parse := func(line string) string {
		cmd, rest, err := commands.NewRootCommand(clitest.NewWorld(t).Session).Find(strings.Fields(line))
		if err == nil {
			err = cmd.ParseFlags(rest)
		}
		if err != nil || cmd.HasSubCommands() {
			t.Fatalf("%s is not a command: %v", line, err)
		}
		parsed := cmd.CommandPath()
		cmd.Flags().VisitAll(func(f *pflag.Flag) { parsed += " " + f.Name + "=" + f.Value.String() })
		return parsed
	}
	for _, tc := range []struct{ alias, means string }{
		{"access ls", "access list"},
		{"stack ls", "stack list"},
		{"secrets remove", "secrets delete"},
		{"volume rm", "volume delete"},
		{"volume backup", "volume export"},
		{"volume restore", "volume import"},
		{"postgres dump", "postgres export"},
		{"backup restore --server a --redis b", "backup restore --redis a --redis b"},
	} {
		if got, want := parse(tc.alias), parse(tc.means); got != want {
			t.Errorf("%s means %s, want %s", tc.alias, got, want)
		}
	}
}
