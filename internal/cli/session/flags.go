package session

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

// GlobalOptions are the flags that every command takes.
type GlobalOptions struct {
	Stack    string
	Selected string // the stack without flag and environment; set by bind
	Implied  bool   // Stack is only used because the project has no other, and may be that of production
	Dir      string
	Access   string // file from `access grant`, used instead of the stack's state
	App      string // whose services the command is about; "" for those of the stack's owner
	Yes      bool
	Quiet    bool
	NoColor  bool
}

// environmentAnnotation marks the flags of single commands that have an environment variable.
const environmentAnnotation = "environment"

// BindToEnvironment gives a command's flag an environment variable, as all global flags have.
func BindToEnvironment(flag *pflag.Flag) {
	flag.Annotations = map[string][]string{environmentAnnotation: nil}
	flag.Usage += " (env " + variableOf(flag) + ")"
}

func variableOf(flag *pflag.Flag) string {
	return "DEVCTL_" + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_"))
}

// bindEnvironment sets each flag that was not given from its environment variable, if it has one.
func bindEnvironment(cmd *cobra.Command, getenv func(string) string) error {
	var bad error
	bind := func(f *pflag.Flag) {
		name := variableOf(f)
		value := getenv(name)
		if f.Name == "no-color" {
			// https://no-color.org: any value except an empty one.
			name = "NO_COLOR"
			value = strconv.FormatBool(getenv("NO_COLOR") != "")
		}
		if f.Changed || value == "" {
			return
		}
		if err := f.Value.Set(value); err != nil {
			bad = errors.Join(bad, fmt.Errorf("the environment variable %s does not take %q: use true or false", name, value))
		}
	}

	cmd.Root().PersistentFlags().VisitAll(bind)
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if _, bound := f.Annotations[environmentAnnotation]; bound {
			bind(f)
		}
	})
	if bad != nil {
		return &cmdutil.UsageError{Command: cmd.CommandPath(), Err: bad}
	}
	return nil
}

// Bind completes the global flags from the environment and sets the selected stack.
func (s *Session) Bind(cmd *cobra.Command) error {
	s.Global.Selected = DefaultStack
	s.Global.Implied = false
	s.Running = cmd.CommandPath()
	s.Variables = Variables{opened: &sync.Map{}}

	if err := cmdutil.RefuseEmptyFlags(cmd); err != nil {
		return err
	}
	if err := bindEnvironment(cmd, s.Getenv); err != nil {
		return err
	}

	// Otherwise, the search for a project would find the one of a parent folder, or the built-in one.
	if _, err := os.Stat(s.Global.Dir); err != nil {
		if around, _ := stacks.FindProject(s.Global.Dir); s.Running != "devctl stack init" || around != nil && around.Root != "" {
			return cmdutil.Usagef(cmd, "--project-dir needs a folder that exists: %w", err)
		}
	}

	if err := s.bindApp(cmd); err != nil {
		return err
	}
	if err := s.checkVersion(cmd); err != nil {
		return err
	}

	if usesNoStack(cmd) { // a job of CI sets DEVCTL_ACCESS for all of its commands
		s.Global.Access = ""
		return s.bindSelectedStack(cmd)
	}
	return s.bindStack(cmd)
}

// usesNoStack is cmdutil.NoStack.In that also knows cobra's own command for completions.
func usesNoStack(cmd *cobra.Command) bool {
	return cmdutil.NoStack.In(cmd) || cmd.Name() == cobra.ShellCompRequestCmd
}

// bindSelectedStack finds the stack of `stack select`, and uses it unless the command names another one.
func (s *Session) bindSelectedStack(cmd *cobra.Command) error {
	home, err := host.DataDir(s.Getenv)
	if err != nil {
		return nil // the code that needs the folder reports the error
	}
	project, err := stacks.FindProject(s.Global.Dir)
	if err != nil {
		return nil // the code that needs a project reports the error
	}

	key, err := projectKey(project)
	if err != nil {
		return err
	}
	selected, err := loadSelections(home)
	if err != nil {
		return err
	}
	s.whyNoStack = nil
	var mistakes error
	if selected[key] == "" {
		selected[key], mistakes = usualStack(project)
	}

	s.Global.Selected = selected[key]
	if !s.namesStack(cmd) {
		s.Global.Stack = s.Global.Selected
		s.whyNoStack = mistakes
	}
	return nil
}

// namesStack reports whether the flag or the environment chooses the stack.
func (s *Session) namesStack(cmd *cobra.Command) bool {
	return cmd.Root().PersistentFlags().Changed("stack") || s.Getenv("DEVCTL_STACK") != ""
}

// bindOnlyStack uses the only stack of a project, if the command would otherwise ask for a default that does not exist. That does
// not select it, so the commands in hints still name it.
func (s *Session) bindOnlyStack(cmd *cobra.Command) {
	if s.namesStack(cmd) || s.Global.Stack != DefaultStack || s.InApp() {
		return
	}
	_, names, _ := s.Stacks() // the code that needs a stack reports the error
	if len(names) == 1 && names[0] != DefaultStack && !s.Exists(DefaultStack) {
		s.Global.Stack = names[0]
		s.Global.Implied = true
	}
}
