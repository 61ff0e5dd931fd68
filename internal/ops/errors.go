package ops

import (
	"errors"
	"fmt"

	"devctl/api"
	"devctl/internal/base/lists"
)

// NextError is an error that says what to do next.
type NextError struct {
	Err  error
	Next string // a command, or a sentence. If there are Commands, it contains %s for each
	// Commands are arguments of devctl, for example "status". The caller knows the whole command for this stack.
	Commands []string
}

func (e *NextError) Error() string { return e.Err.Error() }

func (e *NextError) Unwrap() error { return e.Err }

// Text returns what to do next. command returns the whole command for its arguments.
func (e *NextError) Text(command func(args string) string) string {
	if len(e.Commands) == 0 {
		return e.Next
	}
	whole := lists.Map(e.Commands, func(args string) any { return command(args) })
	return fmt.Sprintf(e.Next, whole...)
}

// WithNext adds the next step to an error, unless the error already has one.
func WithNext(err error, next string, commands ...string) error {
	if err == nil || errors.As(err, new(*NextError)) {
		return err
	}
	return &NextError{Err: err, Next: next, Commands: commands}
}

// InputError means that a name or a value from the user is wrong. Nothing was changed.
type InputError struct{ Err error }

func (e *InputError) Error() string { return e.Err.Error() }

func (e *InputError) Unwrap() error { return e.Err }

// Inputf formats an InputError.
func Inputf(format string, args ...any) error { return &InputError{fmt.Errorf(format, args...)} }

// Count formats a number of things: 1 node, 3 nodes.
func Count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// Refused reports whether the controllers have answered with this HTTP status.
func Refused(err error, status int) bool {
	refusal, ok := errors.AsType[*api.Error](err)
	return ok && refusal.Status == status
}
