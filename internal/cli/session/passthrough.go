package session

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/ops/access"
	"devctl/stacks"
)

// stackFlags are the global flags that choose a stack.
var stackFlags = []string{"stack", "project-dir", "access"}

// PassAfterName sets up a command that takes a name, and passes the other arguments to a program. Directly after the
// name, the command's own flags still belong to devctl. So do those that choose a stack, if -- follows or if they name
// something that exists.
func (s *Session) PassAfterName(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().SetInterspersed(false)
	check := cmd.Args
	run := cmd.RunE
	var remaining []string
	var passedOn []lateFlag

	cmd.Args = func(cmd *cobra.Command, args []string) error { // Bind chooses the stack after this
		remaining = args
		if len(args) == 0 || cmd.ArgsLenAtDash() >= 0 {
			return check(cmd, remaining)
		}

		own := leadingFlags(cmd, args[1:])
		if rest := args[1+countWords(own):]; len(rest) == 0 || rest[0] != "--" {
			own, passedOn = s.splitAtUnknown(own)
		}
		if err := s.refuseSecondChoice(cmd, own); err != nil {
			return err
		}

		end := 1 + countWords(own)
		if err := cmd.Flags().Parse(args[1:end]); err != nil {
			return cmdutil.FlagError(cmd, err)
		}
		remaining = slices.Concat(args[:1], args[end:])
		return check(cmd, remaining)
	}

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := s.RefuseLateStack(cmd, remaining[1:]); err != nil {
			return err
		}
		if len(passedOn) > 0 && passedOn[0].name == "stack" { // it may be a typo
			s.Say("There is no stack %q, so the command gets %q and runs on stack %s.",
				passedOn[0].value, passedOn[0], s.Global.Stack)
		}
		if len(remaining) > 1 && remaining[1] == "--" {
			remaining = slices.Delete(remaining, 1, 2)
		}
		return run(cmd, remaining)
	}
	return cmd
}

// lateFlag is a flag after the name that devctl knows.
type lateFlag struct {
	name, value string
	words       []string // as the user has written it
}

func (f lateFlag) String() string { return strings.Join(f.words, " ") }

// leadingFlags returns the flags at the start of the words.
func leadingFlags(cmd *cobra.Command, words []string) (flags []lateFlag) {
	for len(words) > 0 {
		name, value, hasValue := strings.Cut(words[0], "=")
		flag, count := flagAfterName(cmd, name), 1
		switch {
		case flag == nil:
			return flags
		case hasValue || flag.NoOptDefVal != "":
		case startsWithValue(words[1:]):
			value, count = words[1], 2
		default: // psql has a -s without a value
			return flags
		}
		flags, words = append(flags, lateFlag{flag.Name, value, words[:count]}), words[count:]
	}
	return flags
}

func countWords(flags []lateFlag) (count int) {
	for _, f := range flags {
		count += len(f.words)
	}
	return count
}

// splitAtUnknown splits flags before the first that names no stack, project or access file, as in `nginx -s reload`.
func (s *Session) splitAtUnknown(flags []lateFlag) (own, passedOn []lateFlag) {
	dir := s.globalOr(s.Global.Dir, ".", "DEVCTL_PROJECT_DIR")
	accessFile := s.globalOr(s.Global.Access, "", "DEVCTL_ACCESS")
	for _, f := range flags {
		if f.name == "project-dir" && stacks.IsProject(f.value) {
			dir = f.value
		}
		if f.name == "access" {
			accessFile = f.value
		}
	}
	for i, f := range flags {
		exists := true
		switch f.name {
		case "stack":
			exists = hasStack(dir, f.value) || s.stackOfAccess(accessFile) == f.value
		case "project-dir":
			exists = stacks.IsProject(f.value)
		case "access":
			_, err := os.Stat(f.value)
			exists = err == nil
		}
		if !exists && f.value != "" { // Bind refuses an empty one, which is often an unset variable
			return flags[:i], flags[i:]
		}
	}
	return flags, nil
}

// globalOr returns what Bind will make of a global flag.
func (s *Session) globalOr(value, unset, variable string) string {
	if value != unset {
		return value
	}
	return cmp.Or(s.Getenv(variable), unset)
}

func hasStack(dir, stack string) bool {
	project, err := stacks.FindProject(dir)
	if err != nil {
		return true // the command then reports the error, and runs nothing
	}
	names, err := project.Stacks()
	return err != nil || slices.Contains(names, stack)
}

// stackOfAccess returns the stack of an access file, also of an expired one. It returns "" for any other file.
func (s *Session) stackOfAccess(file string) string {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() { // a pipe can only be read once
		return ""
	}
	granted, _ := access.Read(file, s.Now()) // Bind reports the error
	return granted.Stack
}

// refuseSecondChoice fails if flags after the name contradict the stack or the project before it.
func (s *Session) refuseSecondChoice(cmd *cobra.Command, flags []lateFlag) error {
	var stack string
	switch {
	case cmd.Flags().Changed("access"):
		stack = cmp.Or(s.stackOfAccess(s.Global.Access), s.Global.Access)
	case cmd.Flags().Changed("stack"):
		stack = s.Global.Stack
	}
	for _, f := range flags {
		var first string
		switch {
		case f.name == "stack" && f.value != stack, f.name == "access" && s.stackOfAccess(f.value) != stack:
			first = stack
		case f.name == "project-dir" && cmd.Flags().Changed(f.name) && !sameFolder(f.value, s.Global.Dir):
			first = s.Global.Dir
		}
		if first != "" {
			return cmdutil.Usagef(cmd, "%q contradicts %q before the name, so nothing was run: "+
				"remove one of them, or write -- before the flag to pass it to the command", f, first)
		}
	}
	return nil
}

func sameFolder(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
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
func (s *Session) RefuseLateStack(cmd *cobra.Command, words []string) error {
	if cmd.Flags().Changed("stack") || cmd.Flags().Changed("access") || cmd.ArgsLenAtDash() >= 0 {
		return nil
	}
	if dash := slices.Index(words, "--"); dash >= 0 {
		words = words[:dash]
	}
	for i := range words {
		flag, value, rest := cutFlag(words[i:])
		insideCommand := startsWithValue(words) && startsWithValue(rest) // as in `ln -s prod current`
		if !insideCommand && s.choosesOtherStack(flag, value) {
			const unclear = `"%s %s" may be meant for devctl or for the command, so nothing was run: ` +
				`write it directly after "devctl", or write -- before the command to run it on stack %s`
			return cmdutil.Usagef(cmd, unclear, flag, value, s.Global.Stack)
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

func (s *Session) choosesOtherStack(flag, value string) bool {
	switch flag {
	case "-s", "--stack":
		_, names, _ := s.Stacks() // without a project, there is no other stack
		return value != s.Global.Stack && slices.Contains(names, value)
	case "--access":
		return value != s.Global.Access && strings.HasSuffix(value, ".json")
	}
	return false
}
