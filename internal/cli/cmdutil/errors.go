package cmdutil

import (
	"context"
	"errors"
	"fmt"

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

func ExitCode(err error) int {
	switch exit, isExit := errors.AsType[*ExitError](err); {
	case err == nil:
		return exitDone
	case isExit:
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
