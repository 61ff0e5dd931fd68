package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"devctl/internal/ops"
	"devctl/stacks"
)

// Exit codes.
const (
	exitDone      = 0
	exitFailed    = 1
	exitUsage     = 2 // the command line or the spec is wrong; nothing was changed
	exitChanges   = 2 // --detailed-exitcode: there are changes
	exitCancelled = 130
)

// usageError is a wrong command line.
type usageError struct {
	command string // the command whose help explains it
	err     error
}

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

// cancelledError means that you answered no or pressed Ctrl-C.
type cancelledError struct{ what string }

func (e *cancelledError) Error() string { return e.what }

// exitError sets the exit code without printing a message.
type exitError struct{ code int }

func (e *exitError) Error() string { return fmt.Sprintf("exit code %d", e.code) }

// explainedError replaces the text of an error and keeps its cause.
type explainedError struct {
	text  string
	cause error
}

func (e *explainedError) Error() string { return e.text }
func (e *explainedError) Unwrap() error { return e.cause }

func exitCode(err error) int {
	var (
		exit      *exitError
		cancelled *cancelledError
		usage     *usageError
		input     *ops.InputError
		spec      *stacks.SpecError
		missing   *stacks.NotFoundError
	)
	switch {
	case err == nil:
		return exitDone
	case errors.As(err, &exit):
		return exit.code
	case errors.As(err, &cancelled), errors.Is(err, context.Canceled):
		return exitCancelled
	case errors.As(err, &usage), errors.As(err, &input), errors.As(err, &spec), errors.As(err, &missing):
		return exitUsage
	default:
		return exitFailed
	}
}

// explain prints an error: what failed, then what to do next.
func (d *deps) explain(err error) {
	w, style, program := d.streams.Err, d.errStyle(), d.program
	var (
		exit  *exitError
		usage *usageError
		next  *ops.NextError
		spec  *stacks.SpecError
	)
	if errors.As(err, new(*ops.InputError)) {
		err = &usageError{command: d.running, err: err}
	}
	switch {
	case err == nil, errors.As(err, &exit):
		return
	case errors.As(err, &spec):
		fmt.Fprintf(w, "%s%s, nothing was changed:\n", style.Bad("error: "), ops.Count(len(spec.Problems), "problem in the spec", "problems in the spec"))
		for _, problem := range spec.Problems {
			fmt.Fprintf(w, "  %s\n", problem)
		}
		if spec.Next != "" {
			fmt.Fprintln(w, style.Bold("next: ")+spec.Next)
			return
		}
		fmt.Fprintf(w, "%s%[2]s config schema describes every key, %[2]s config check %[3]s checks the file again\n", style.Bold("next: "), program, quoted(spec.Problems[0].File))
		return
	case exitCode(err) == exitCancelled:
		fmt.Fprintln(w, style.Warn("cancelled: ")+cancelReason(err))
	default:
		fmt.Fprintln(w, style.Bad("error: ")+strings.TrimSpace(err.Error()))
	}
	if errors.As(err, &next) {
		fmt.Fprintln(w, style.Bold("next: ")+next.Text(d.command))
	} else if errors.As(err, &usage) {
		fmt.Fprintln(w, style.Bold("next: ")+program+strings.TrimPrefix(usage.command, "devctl")+" --help")
	}
}

func cancelReason(err error) string {
	if errors.Is(err, context.Canceled) {
		return "interrupted"
	}
	return err.Error()
}
