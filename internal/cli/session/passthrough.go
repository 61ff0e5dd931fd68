package session

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// stackFlags are the global flags that choose a stack.
var stackFlags = []string{"stack", "project-dir", "access"}

// PassAfterName sets up a command that takes a name, and passes the other arguments to a program. Directly after the
// name, the command's own flags and those that choose a stack still belong to devctl.
func (d *Session) PassAfterName(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().SetInterspersed(false)
	check, run := cmd.Args, cmd.RunE
	var remaining []string
	cmd.Args = func(cmd *cobra.Command, args []string) error { // Bind chooses the stack after this
		remaining = args
		if len(args) > 0 && cmd.ArgsLenAtDash() < 0 {
			end := 1 + countFlagWords(cmd, args[1:])
			if err := cmd.Flags().Parse(args[1:end]); err != nil {
				return FlagError(cmd, err)
			}
			remaining = slices.Concat(args[:1], args[end:])
		}
		return check(cmd, remaining)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := d.RefuseLateStack(cmd, remaining[1:]); err != nil {
			return err
		}
		if len(remaining) > 1 && remaining[1] == "--" {
			remaining = slices.Delete(remaining, 1, 2)
		}
		return run(cmd, remaining)
	}
	return cmd
}

// countFlagWords returns how many words at the start are flags of devctl, with their values.
func countFlagWords(cmd *cobra.Command, words []string) (count int) {
	for count < len(words) {
		name, _, hasValue := strings.Cut(words[count], "=")
		flag := flagAfterName(cmd, name)
		switch {
		case flag == nil:
			return count
		case hasValue || flag.NoOptDefVal != "":
			count++
		case startsWithValue(words[count+1:]):
			count += 2
		default: // psql has a -s without a value
			return count
		}
	}
	return count
}

// flagAfterName returns the flag that a word names, or nil if the word belongs to the program, as -q and --help do.
func flagAfterName(cmd *cobra.Command, word string) (found *pflag.Flag) {
	local := cmd.LocalFlags()
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		named := word == "--"+f.Name || (f.Shorthand != "" && word == "-"+f.Shorthand)
		own := local.Lookup(f.Name) != nil && f.Name != "help"
		if named && (own || slices.Contains(stackFlags, f.Name)) {
			found = f
		}
	})
	return found
}

func startsWithValue(words []string) bool { return len(words) > 0 && !strings.HasPrefix(words[0], "-") }

// RefuseLateStack fails if the arguments for a program seem to choose another stack, as in `redis DEL key -s prod`.
// The program would otherwise run on the selected one.
func (d *Session) RefuseLateStack(cmd *cobra.Command, words []string) error {
	if cmd.Flags().Changed("stack") || cmd.Flags().Changed("access") || cmd.ArgsLenAtDash() >= 0 {
		return nil
	}
	if dash := slices.Index(words, "--"); dash >= 0 {
		words = words[:dash]
	}
	for i := range words {
		flag, value, rest := cutFlag(words[i:])
		insideCommand := startsWithValue(words) && startsWithValue(rest) // as in `ln -s prod current`
		if !insideCommand && d.choosesOtherStack(flag, value) {
			const unclear = `"%s %s" may be meant for devctl or for the command, so nothing was run: ` +
				`write it directly after "devctl", or write -- before the command to run it on stack %s`
			return Usagef(cmd, unclear, flag, value, d.Global.Stack)
		}
	}
	return nil
}

// cutFlag reads the first words as a flag with a value: "--stack=prod", "-sprod" or "-s", "prod".
func cutFlag(words []string) (flag, value string, rest []string) {
	flag, value, joined := strings.Cut(words[0], "=")
	switch {
	case joined:
		return flag, value, words[1:]
	case strings.HasPrefix(flag, "-s") && flag != "-s":
		return "-s", strings.TrimPrefix(flag, "-s"), words[1:]
	case len(words) > 1:
		return flag, words[1], words[2:]
	}
	return flag, "", nil
}

func (d *Session) choosesOtherStack(flag, value string) bool {
	switch flag {
	case "-s", "--stack":
		_, names, _ := d.Stacks() // without a project, there is no other stack
		return value != d.Global.Stack && slices.Contains(names, value)
	case "--access":
		return value != d.Global.Access && strings.HasSuffix(value, ".json")
	}
	return false
}
