// Package prompt asks the user questions on the terminal.
package prompt

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"

	"devctl/internal/cli/cmdutil"
)

// Prompter asks questions on a command's streams.
type Prompter struct {
	In  io.Reader
	Err io.Writer
	// Hidden prepares to read a line without echo. restore turns the echo on again, even if read never returned.
	Hidden func() (read func() (string, error), restore func(), err error)
	// Yes confirms everything without a question.
	Yes bool
}

// Confirm asks a yes-or-no question, unless --yes was given.
func (p Prompter) Confirm(ctx context.Context, question string) error {
	if p.Yes {
		return nil
	}
	answer, err := p.Ask(ctx, question+" [y/N] ")
	if err != nil {
		return err
	}
	switch strings.ToLower(answer) {
	case "y", "yes":
		return nil
	}
	return &cmdutil.CancelledError{What: "nothing was changed"}
}

// ConfirmName asks to type a name, unless --yes was given.
func (p Prompter) ConfirmName(ctx context.Context, question, name string) error {
	if p.Yes {
		return nil
	}
	answer, err := p.Ask(ctx, question)
	if err != nil {
		return err
	}
	if answer != name {
		return &cmdutil.CancelledError{What: fmt.Sprintf("%q is not %q: nothing was changed", answer, name)}
	}
	return nil
}

// Ask returns the line that the user answers.
func (p Prompter) Ask(ctx context.Context, question string) (string, error) {
	return p.askWith(ctx, question, func() (string, error) { return bufio.NewReader(p.In).ReadString('\n') })
}

// AskHidden is Ask without showing the input.
func (p Prompter) AskHidden(ctx context.Context, question string) (string, error) {
	read, restore, err := p.Hidden()
	if err != nil {
		return "", fmt.Errorf("ask on the terminal: %w", err)
	}
	defer restore()
	line, err := p.askWith(ctx, question, read)
	if err == nil {
		fmt.Fprintln(p.Err) // the terminal did not show the typed newline either
	}
	return line, err
}

func (p Prompter) askWith(ctx context.Context, question string, read func() (string, error)) (string, error) {
	resume := cmdutil.PauseTimeLimit(ctx)
	defer resume()
	fmt.Fprint(p.Err, question)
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
		fmt.Fprintln(p.Err)
		return "", &cmdutil.CancelledError{What: "nothing was changed"}
	case a := <-answers:
		if a.err != nil && a.line == "" {
			fmt.Fprintln(p.Err)
			return "", &cmdutil.CancelledError{What: "no answer: nothing was changed"}
		}
		return strings.TrimSpace(a.line), nil
	}
}
