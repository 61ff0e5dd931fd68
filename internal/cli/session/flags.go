package session

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"devctl/internal/cli/output"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

// GlobalOptions are the flags that every command takes.
type GlobalOptions struct {
	Stack    string
	Selected string // the stack without flag and environment; set by bind
	Dir      string
	Access   string // file from `access grant`, used instead of the stack's state
	App      string // whose services the command is about; "" for those of the stack's owner
	Yes      bool
	Quiet    bool
	NoColor  bool
}

// bindEnvironment sets each global flag that was not given from its environment variable.
func bindEnvironment(cmd *cobra.Command, getenv func(string) string) error {
	var bad error
	cmd.Root().PersistentFlags().VisitAll(func(f *pflag.Flag) {
		name := "DEVCTL_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		value := getenv(name)
		if f.Name == "no-color" {
			// https://no-color.org: any value except an empty one.
			name, value = "NO_COLOR", strconv.FormatBool(getenv("NO_COLOR") != "")
		}
		if f.Changed || value == "" {
			return
		}
		if err := f.Value.Set(value); err != nil {
			bad = errors.Join(bad, fmt.Errorf("the environment variable %s does not take %q: use true or false", name, value))
		}
	})
	if bad != nil {
		return &UsageError{Command: cmd.CommandPath(), Err: bad}
	}
	return nil
}

func AddFormat(cmd *cobra.Command, format *output.Format) {
	*format = output.Table
	cmd.Flags().VarP(format, "output", "o", strings.Join(output.Formats(), "|"))
	MustRegister(cmd, "output", cobra.FixedCompletions(output.Formats(), cobra.ShellCompDirectiveNoFileComp))
}

// MustRegister sets the completion of a flag that the same function has just defined.
func MustRegister(cmd *cobra.Command, flag string, complete cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(flag, complete); err != nil {
		panic(err) // only if the flag does not exist, which every test would find
	}
}

func AddTimeout(cmd *cobra.Command, timeout *time.Duration, value time.Duration, usage string) {
	cmd.Flags().DurationVar(timeout, "timeout", value, usage)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if *timeout <= 0 && cmd.Flags().Changed("timeout") {
			return Usagef(cmd, "--timeout does not take %q: use a duration above zero, for example 5m", *timeout)
		}
		return nil
	}
}

// WithTimeout gives --timeout to a command that copies data. It has no default, because the data can have any size.
// At the limit, the command cleans up as it does after Ctrl-C. The time at a prompt does not count.
func WithTimeout(cmd *cobra.Command) *cobra.Command {
	var timeout time.Duration
	AddTimeout(cmd, &timeout, 0, "time limit for the command; without it, there is none")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if timeout == 0 {
			return run(cmd, args)
		}
		ctx, cancel := withTimeLimit(cmd.Context(), timeout)
		defer cancel()
		cmd.SetContext(ctx)
		err := run(cmd, args)
		if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return fmt.Errorf("not done within --timeout %s: %w", timeout, err)
		}
		return err
	}
	return cmd
}

// AddFlagAlias keeps the name that a flag had in an earlier release. shorthand can be empty.
func AddFlagAlias(cmd *cobra.Command, name, alias, shorthand string) {
	flag := cmd.Flags().Lookup(name)
	cmd.Flags().VarPF(flag.Value, alias, shorthand, "").Hidden = true
	names := "--" + alias
	if shorthand != "" {
		names = "-" + shorthand + ", " + names
	}
	flag.Usage += " (alias " + names + ")"
}

// Bind completes the global flags from the environment and sets the selected stack.
func (d *Session) Bind(cmd *cobra.Command) error {
	d.Global.Selected, d.Running = DefaultStack, cmd.CommandPath()
	d.Variables = Variables{opened: &sync.Map{}}
	if err := refuseEmptyFlags(cmd); err != nil {
		return err
	}
	if err := bindEnvironment(cmd, d.Getenv); err != nil {
		return err
	}
	// Otherwise, the search for a project would find the one of a parent folder, or the built-in one.
	if _, err := os.Stat(d.Global.Dir); err != nil {
		if around, _ := stacks.FindProject(d.Global.Dir); d.Running != "devctl stack init" || around != nil && around.Root != "" {
			return Usagef(cmd, "--project-dir needs a folder that exists: %w", err)
		}
	}
	if err := d.bindApp(cmd); err != nil {
		return err
	}
	if err := d.checkVersion(); err != nil {
		return err
	}
	if d.Global.Access != "" {
		return d.bindAccess(cmd)
	}
	home, err := host.DataDir(d.Getenv)
	if err != nil {
		return nil // the code that needs the folder reports the error
	}
	project, err := stacks.FindProject(d.Global.Dir)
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
	if selected[key] == "" {
		selected[key] = usualStack(project)
	}
	d.Global.Selected = selected[key]
	if !cmd.Root().PersistentFlags().Changed("stack") && d.Getenv("DEVCTL_STACK") == "" {
		d.Global.Stack = d.Global.Selected
	}
	return nil
}

func ReadInput(d *Session, file string) ([]byte, error) {
	if file == "-" {
		return io.ReadAll(d.Streams.In)
	}
	return os.ReadFile(file)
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
