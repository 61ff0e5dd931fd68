package session

import (
	"bufio"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// MayAsk fails if the command has to ask and there is no terminal. Commands call it before they do anything.
func MayAsk(cmd *cobra.Command, d *Session) error {
	if d.Global.Yes || d.Streams.InTerminal && d.Streams.ErrTerminal {
		return nil
	}
	return Usagef(cmd, "%s needs confirmation, and there is no terminal: use --yes or set DEVCTL_YES=true", cmd.CommandPath())
}

// Asking calls MayAsk before a command that always asks.
func (d *Session) Asking(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := MayAsk(cmd, d); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

// Confirm asks a yes-or-no question, unless --yes was given.
func Confirm(ctx context.Context, d *Session, question string) error {
	if d.Global.Yes {
		return nil
	}
	answer, err := Ask(ctx, d, question+" [y/N] ")
	if err != nil {
		return err
	}
	switch strings.ToLower(answer) {
	case "y", "yes":
		return nil
	}
	return &CancelledError{What: "nothing was changed"}
}

// ConfirmName asks to type a name, unless --yes was given.
func ConfirmName(ctx context.Context, d *Session, question, name string) error {
	if d.Global.Yes {
		return nil
	}
	answer, err := Ask(ctx, d, question)
	if err != nil {
		return err
	}
	if answer != name {
		return &CancelledError{What: fmt.Sprintf("%q is not %q: nothing was changed", answer, name)}
	}
	return nil
}

// Ask returns the line that the user answers.
func Ask(ctx context.Context, d *Session, prompt string) (string, error) {
	return askWith(ctx, d, prompt, func() (string, error) { return bufio.NewReader(d.Streams.In).ReadString('\n') })
}

// AskHidden is Ask without showing the input.
func AskHidden(ctx context.Context, d *Session, prompt string) (string, error) {
	read, restore, err := d.Streams.Hidden()
	if err != nil {
		return "", fmt.Errorf("ask on the terminal: %w", err)
	}
	defer restore()
	line, err := askWith(ctx, d, prompt, read)
	if err == nil {
		fmt.Fprintln(d.Streams.Err) // the terminal did not show the typed newline either
	}
	return line, err
}

func askWith(ctx context.Context, d *Session, prompt string, read func() (string, error)) (string, error) {
	resume := pauseTimeLimit(ctx)
	defer resume()
	fmt.Fprint(d.Streams.Err, prompt)
	type answer struct {
		line string
		err  error
	}
	// A read from a terminal cannot be interrupted. After Ctrl-C the goroutine stays blocked until the process exits.
	answers := make(chan answer, 1)
	go func() {
		line, err := read()
		answers <- answer{line, err}
	}()
	select {
	case <-ctx.Done():
		fmt.Fprintln(d.Streams.Err)
		return "", &CancelledError{What: "nothing was changed"}
	case a := <-answers:
		if a.err != nil && a.line == "" {
			fmt.Fprintln(d.Streams.Err)
			return "", &CancelledError{What: "no answer: nothing was changed"}
		}
		return strings.TrimSpace(a.line), nil
	}
}
