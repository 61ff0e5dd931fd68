package cmdutil

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"devctl/internal/cli/output"
)

// RefuseEmptyFlags refuses flags with an empty value, such as from an unset variable. Most of them would fall back to a default:
// another stack, or an update without its plan.
func RefuseEmptyFlags(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.Value.String() == "" {
			err = Usagef(cmd, "--%s is empty: give it a value, or leave it out", f.Name)
		}
	})
	return err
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

// AddFlagAlias gives a flag a second name.
func AddFlagAlias(cmd *cobra.Command, name, alias string) {
	flag := cmd.Flags().Lookup(name)
	cmd.Flags().VarPF(flag.Value, alias, "", "").Hidden = true
	flag.Usage += " (alias --" + alias + ")"
}
