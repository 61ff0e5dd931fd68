package session

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"devctl/internal/base/shellwords"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/image/dockerfile"
	"devctl/internal/ops"
	"devctl/stacks"
)

// explainedError replaces the text of an error and keeps its cause.
type explainedError struct {
	text  string
	cause error
}

func (e *explainedError) Error() string { return e.text }
func (e *explainedError) Unwrap() error { return e.cause }

// Explain prints an error: what failed, then what to do next.
func (s *Session) Explain(err error) {
	w := s.Streams.Err
	style := s.ErrStyle()
	if errors.As(err, new(*ops.InputError)) {
		err = &cmdutil.UsageError{Command: s.Running, Err: err}
	}
	if missing, ok := errors.AsType[*stacks.NotFoundError](err); ok {
		err = s.AdviseApp(err)
		if missing.Stack == DefaultStack && s.whyNoStack != nil {
			err = s.whyNoStack
		}
	}

	switch spec, inSpec := errors.AsType[*stacks.SpecError](err); {
	case err == nil, errors.As(err, new(*cmdutil.ExitError)):
		return
	case inSpec:
		s.explainSpec(spec)
		return
	case errors.Is(err, context.Canceled):
		fmt.Fprintln(w, style.Warn("cancelled: ")+"interrupted")
	case cmdutil.ExitCode(err) == cmdutil.ExitCancelled:
		fmt.Fprintln(w, style.Warn("cancelled: ")+err.Error())
	default:
		fmt.Fprintln(w, style.Bad("error: ")+strings.TrimSpace(err.Error()))
	}

	if unsupported, ok := errors.AsType[*dockerfile.UnsupportedError](err); ok {
		err = &ops.NextError{Err: err, Next: unsupported.Fix} // it says more than the step of the command
	}
	if next, ok := errors.AsType[*ops.NextError](err); ok {
		fmt.Fprintln(w, style.Bold("next: ")+next.Text(s.Command))
	} else if usage, ok := errors.AsType[*cmdutil.UsageError](err); ok {
		fmt.Fprintln(w, style.Bold("next: ")+s.Program+strings.TrimPrefix(usage.Command, "devctl")+" --help")
	}
}

// explainSpec prints all problems of a spec, then what to do next.
func (s *Session) explainSpec(spec *stacks.SpecError) {
	w := s.Streams.Err
	style := s.ErrStyle()

	fmt.Fprintf(w, "%s%s, nothing was changed:\n",
		style.Bad("error: "), ops.Count(len(spec.Problems), "problem in the spec", "problems in the spec"))
	for _, problem := range stacks.Summarize(spec.Problems) {
		fmt.Fprintf(w, "  %s\n", problem)
	}
	for _, note := range stacks.Summarize(spec.Notes) {
		fmt.Fprintf(w, "note: %s\n", note)
	}
	if note := s.otherSecretsNote(spec.Problems); note != "" {
		fmt.Fprintf(w, "note: %s\n", note)
	}

	if spec.Next != "" {
		fmt.Fprintln(w, style.Bold("next: ")+spec.Next)
		return
	}
	fmt.Fprintf(w, "%s%[2]s config schema describes every key, %[2]s config check %[3]s checks the file again\n",
		style.Bold("next: "), s.Program, shellwords.Readable(spec.Problems[0].File))
}
