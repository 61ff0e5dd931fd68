package session

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"devctl/internal/base/shellwords"
	"devctl/internal/image/dockerfile"
	"devctl/internal/ops"
	"devctl/stacks"
)

// Exit codes.
const (
	exitDone       = 0
	ExitFailed     = 1
	ExitUsage      = 2 // the command line or the spec is wrong; nothing was changed
	ExitChanges    = 2 // --detailed-exitcode: there are changes
	ExitCancelled  = 130
	ExitClosedPipe = 141 // as a shell reports SIGPIPE
)

// ErrClosedPipe is the cause with which a command is cancelled if the reader of its output has exited.
var ErrClosedPipe = errors.New("the reader of the output has exited")

// UsageError is a wrong command line.
type UsageError struct {
	Command string // the command whose help explains it
	Err     error
}

func (e *UsageError) Error() string { return e.Err.Error() }
func (e *UsageError) Unwrap() error { return e.Err }

// CancelledError means that you answered no or pressed Ctrl-C.
type CancelledError struct{ What string }

func (e *CancelledError) Error() string { return e.What }

// ExitError sets the exit code without printing a message.
type ExitError struct{ Code int }

func (e *ExitError) Error() string { return fmt.Sprintf("exit code %d", e.Code) }

// explainedError replaces the text of an error and keeps its cause.
type explainedError struct {
	text  string
	cause error
}

func (e *explainedError) Error() string { return e.text }
func (e *explainedError) Unwrap() error { return e.cause }

func ExitCode(err error) int {
	var exit *ExitError
	switch {
	case err == nil:
		return exitDone
	case errors.As(err, &exit):
		return exit.Code
	case errors.As(err, new(*CancelledError)), errors.Is(err, context.Canceled):
		return ExitCancelled
	case errors.As(err, new(*UsageError)), errors.As(err, new(*ops.InputError)),
		errors.As(err, new(*stacks.SpecError)), errors.As(err, new(*stacks.NotFoundError)):
		return ExitUsage
	default:
		return ExitFailed
	}
}

// Explain prints an error: what failed, then what to do next.
func (d *Session) Explain(err error) {
	w, style, program := d.Streams.Err, d.ErrStyle(), d.Program
	var (
		usage *UsageError
		next  *ops.NextError
		spec  *stacks.SpecError
	)
	if errors.As(err, new(*ops.InputError)) {
		err = &UsageError{Command: d.Running, Err: err}
	}
	if errors.As(err, new(*stacks.NotFoundError)) {
		err = d.AdviseApp(err)
	}
	switch {
	case err == nil, errors.As(err, new(*ExitError)):
		return
	case errors.As(err, &spec):
		fmt.Fprintf(w, "%s%s, nothing was changed:\n", style.Bad("error: "), ops.Count(len(spec.Problems), "problem in the spec", "problems in the spec"))
		for _, problem := range stacks.Summarize(spec.Problems) {
			fmt.Fprintf(w, "  %s\n", problem)
		}
		for _, note := range stacks.Summarize(spec.Notes) {
			fmt.Fprintf(w, "note: %s\n", note)
		}
		if note := d.otherSecretsNote(spec.Problems); note != "" {
			fmt.Fprintf(w, "note: %s\n", note)
		}
		if spec.Next != "" {
			fmt.Fprintln(w, style.Bold("next: ")+spec.Next)
			return
		}
		fmt.Fprintf(w, "%s%[2]s config schema describes every key, %[2]s config check %[3]s checks the file again\n", style.Bold("next: "), program, shellwords.Readable(spec.Problems[0].File))
		return
	case errors.Is(err, context.Canceled):
		fmt.Fprintln(w, style.Warn("cancelled: ")+"interrupted")
	case ExitCode(err) == ExitCancelled:
		fmt.Fprintln(w, style.Warn("cancelled: ")+err.Error())
	default:
		fmt.Fprintln(w, style.Bad("error: ")+strings.TrimSpace(err.Error()))
	}
	if unsupported, ok := errors.AsType[*dockerfile.UnsupportedError](err); ok {
		err = &ops.NextError{Err: err, Next: unsupported.Fix} // it says more than the step of the command
	}
	if errors.As(err, &next) {
		fmt.Fprintln(w, style.Bold("next: ")+next.Text(d.Command))
	} else if errors.As(err, &usage) {
		fmt.Fprintln(w, style.Bold("next: ")+program+strings.TrimPrefix(usage.Command, "devctl")+" --help")
	}
}
