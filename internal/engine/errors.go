package engine

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// ErrNoStack means that the stack was never created.
var ErrNoStack = errors.New("the stack does not exist; `devctl up` creates it")

// ErrCancelled means that a run was cancelled or killed. Completed steps are in the state, and the next run continues
// from there. Steps that were interrupted are in a *FailedError that is returned with it.
var ErrCancelled = errors.New("cancelled before it was complete")

// LockedError says who works on the stack.
type LockedError struct {
	Stack string
	PID   int
	User  string
	Host  string
	Since time.Time
	Lock  string // file or URL; "" is a lock of Hold, which ends with its process
	Gone  bool   // the process ran on this machine and has exited

	Command string // only for Hold: the command that locked the stack
}

func (e *LockedError) Error() string {
	if e.Lock == "" {
		return fmt.Sprintf("stack %q is being changed by process %d of %s on %s since %s (%s); wait for it, or end it with Ctrl-C",
			e.Stack, e.PID, e.User, e.Host, e.Since.Format(time.RFC3339), e.Command)
	}
	if e.Gone {
		return fmt.Sprintf("stack %q is locked by process %d of %s on this machine, which exited without unlocking it; remove the lock %s with `devctl stack unlock %s`",
			e.Stack, e.PID, e.User, e.Lock, e.Stack)
	}
	return fmt.Sprintf("stack %q is being changed by process %d of %s on %s since %s; wait for it, or, if it no longer runs, remove the lock %s with `devctl stack unlock %s`",
		e.Stack, e.PID, e.User, e.Host, e.Since.Format(time.RFC3339), e.Lock, e.Stack)
}

// Failure is an error of one resource.
type Failure struct {
	URN     string
	Type    string
	Name    string // empty if the program or the engine failed
	Op      Op
	Message string
}

// FailedError means that a run failed. It contains the failures in order.
type FailedError struct {
	Op       string // preview, up, refresh, destroy
	Failures []Failure
	Dir      string // the run's log folder
}

// Error lists each failure once, without Pulumi's additions.
func (e *FailedError) Error() string {
	parts := make([]string, len(e.Failures))
	for i, f := range e.Failures {
		parts[i] = f.Message
		if f.Name != "" {
			parts[i] = fmt.Sprintf("%s %s %q: %s", f.Op, f.Type, f.Name, f.Message)
		}
	}
	return fmt.Sprintf("%s: %s", e.Op, strings.Join(parts, "; "))
}

// cliError is the shortened error output of a pulumi command.
type cliError struct {
	said string
	err  error
}

func (e *cliError) Error() string { return e.said }
func (e *cliError) Unwrap() error { return e.err }

// plain shortens an error of the Automation API. Such an error contains the whole output of the command.
func plain(err error) error {
	text := err.Error()
	_, stderr, found := strings.Cut(text, "\nstderr: ")
	if !found {
		return err
	}
	if _, last, found := strings.CutLast(stderr, "error: "); found {
		stderr = last
	}
	if stderr = strings.TrimSpace(stderr); stderr == "" {
		first, _, _ := strings.Cut(text, "\n")
		stderr = first
	}
	return &cliError{said: stderr, err: err}
}
