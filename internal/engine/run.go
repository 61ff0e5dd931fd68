package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/auto"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/events"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/optdestroy"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/optpreview"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/optrefresh"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/optup"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
)

// runFunc calls one of the Automation API's methods with the options that all of them share.
type runFunc func(ctx context.Context, stack *auto.Stack, stream chan<- events.EngineEvent, log io.Writer) error

// Preview returns what Up would do. Each resource is a planned event with its differences. It writes nothing to the
// backend, even if the stack does not exist.
//
// It calls each for every event, in order and from one goroutine. All calls finish before it returns. The summary
// counts the changes even if the run failed or was cancelled.
func (s *Stack) Preview(ctx context.Context, each func(Event)) (Summary, error) {
	summary := Summary{Op: "preview", Changes: map[Op]int{}}
	err := s.withoutWriting(ctx, func(s *Stack) (err error) {
		summary, err = s.preview(ctx, each)
		return err
	})
	return summary, err
}

func (s *Stack) preview(ctx context.Context, each func(Event)) (Summary, error) {
	return s.run(ctx, "preview", each, func(ctx context.Context, stack *auto.Stack, stream chan<- events.EngineEvent, log io.Writer) error {
		opts := []optpreview.Option{optpreview.EventStreams(stream), optpreview.ProgressStreams(log), optpreview.ErrorProgressStreams(log),
			optpreview.Parallel(s.options.Parallel), optpreview.Color("never"), optpreview.SuppressOutputs()}
		if s.options.Refresh {
			opts = append(opts, optpreview.Refresh())
		}
		_, err := stack.Preview(ctx, opts...)
		return err
	})
}

// Up updates the stack to match the program. It can be repeated after any failure. For events see Preview.
func (s *Stack) Up(ctx context.Context, each func(Event)) (Summary, error) {
	return s.run(ctx, "up", each, func(ctx context.Context, stack *auto.Stack, stream chan<- events.EngineEvent, log io.Writer) error {
		opts := []optup.Option{optup.EventStreams(stream), optup.ProgressStreams(log), optup.ErrorProgressStreams(log),
			optup.Parallel(s.options.Parallel), optup.Color("never"), optup.SuppressOutputs()}
		if s.options.Refresh {
			opts = append(opts, optup.Refresh())
		}
		if s.options.Only != "" {
			program, err := s.unmoved(ctx, stack)
			if err != nil {
				return err
			}
			stack.Workspace().SetProgram(program)
			defer stack.Workspace().SetProgram(s.options.Program)
			opts = append(opts, optup.Target(strings.Fields(s.options.Only)))
		}
		_, err := stack.Up(ctx, opts...)
		return err
	})
}

// unmoved returns the program for a run with targets. If a target moves into a component while resources that depend on it are
// not targets, Pulumi writes it twice and can no longer read the state.
func (s *Stack) unmoved(ctx context.Context, stack *auto.Stack) (pulumi.RunFunc, error) {
	state, err := s.plainState(ctx, stack)
	if err != nil {
		return nil, err
	}
	resources, err := decodeResources(state.Deployment)
	inside := func(token, name string) bool {
		return slices.ContainsFunc(resources, func(r stateResource) bool { return r.Type == token && urnName(r.URN) == name && r.URN != flat(r.URN) })
	}
	return func(ctx *pulumi.Context) error { return s.options.Program(components.Unmoved(ctx, inside)) }, err
}

// Refresh updates the state from the real resources. Finished events contain the result: same, update, or delete if the
// resource no longer exists. For events see Preview.
func (s *Stack) Refresh(ctx context.Context, each func(Event)) (Summary, error) {
	return s.run(ctx, "refresh", each, func(ctx context.Context, stack *auto.Stack, stream chan<- events.EngineEvent, log io.Writer) error {
		_, err := stack.Refresh(ctx, optrefresh.EventStreams(stream), optrefresh.ProgressStreams(log), optrefresh.ErrorProgressStreams(log),
			optrefresh.Parallel(s.options.Parallel), optrefresh.Color("never"), optrefresh.SuppressOutputs())
		return err
	})
}

// Destroy deletes all resources of the stack. If it cannot delete one, it continues with the others. The empty stack is
// kept until Remove. For events see Preview.
func (s *Stack) Destroy(ctx context.Context, each func(Event)) (Summary, error) {
	return s.destroy(ctx, "destroy", each)
}

func (s *Stack) destroy(ctx context.Context, op string, each func(Event), more ...optdestroy.Option) (Summary, error) {
	return s.run(ctx, op, each, func(ctx context.Context, stack *auto.Stack, stream chan<- events.EngineEvent, log io.Writer) error {
		opts := []optdestroy.Option{optdestroy.EventStreams(stream), optdestroy.ProgressStreams(log), optdestroy.ErrorProgressStreams(log),
			optdestroy.Parallel(s.options.Parallel), optdestroy.Color("never"), optdestroy.SuppressOutputs(), optdestroy.ContinueOnError()}
		if s.options.Refresh {
			opts = append(opts, optdestroy.Refresh())
		}
		_, err := stack.Destroy(ctx, append(opts, more...)...)
		return err
	})
}

// run is the common part of Preview, Up, Refresh and Destroy.
func (s *Stack) run(ctx context.Context, op string, each func(Event), call runFunc) (_ Summary, err error) {
	begun := time.Now()
	summary := Summary{Op: op, Changes: map[Op]int{}}
	fail := func(err error) (Summary, error) {
		summary.Duration = time.Since(begun)
		return summary, err
	}
	stack, err := s.ready(ctx, op)
	if err != nil {
		if s.stopped(ctx) { // stopped before the run started: nothing was done
			err = fmt.Errorf("%s of stack %q: %w: %w", op, s.options.Stack, ErrCancelled, err)
		}
		return fail(err)
	}
	log, err := newRunLog(s.home.runs(s.options.Stack), op, begun)
	if err != nil {
		return fail(err)
	}
	defer func() { err = errors.Join(err, log.close()) }()
	summary.Dir = log.dir

	changesState := op != "preview"
	if changesState {
		s.keepState()
		defer func() { err = errors.Join(err, s.protectState()) }()
	}

	t := newTranslator(op)
	stream, ended, drained := make(chan events.EngineEvent), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(drained)
		drain(stream, ended, func(e events.EngineEvent) {
			if ours, ok := t.translate(e); ok {
				// Pulumi reports a result before it saves it, so the state may only have it when the next step starts.
				if changesState && (ours.Kind == KindStarted || ours.Kind == KindFinished) {
					s.keepState()
				}
				log.write(ours)
				if each != nil {
					each(ours)
				}
			}
		})
	}()
	err = call(ctx, stack, stream, log.engine)
	close(ended)
	<-drained
	summary.Changes = t.changes
	if err != nil {
		return fail(s.failure(ctx, op, err, t, log.dir))
	}

	// Only a success prunes, so that a series of failures does not replace the last good copy.
	if changesState {
		if err := s.pruneCopies(ctx, keptCopies); err != nil {
			fmt.Fprintln(log.engine, "warning:", err)
		}
	}
	return fail(nil)
}

func (s *Stack) ready(ctx context.Context, op string) (*auto.Stack, error) {
	if op != "preview" {
		if err := s.backend.unlock(s.options.Stack); err != nil {
			return nil, err
		}
	}
	if op == "up" {
		if err := s.migrate(ctx); err != nil {
			return nil, err
		}
	}
	return s.workspace(ctx, op == "up")
}

// stopped reports whether the run should stop.
func (s *Stack) stopped(ctx context.Context) bool {
	select {
	case <-s.options.Kill:
		return true
	default:
		return ctx.Err() != nil
	}
}

// drain passes on events until the stream is closed. The API closes it before its method returns. If the engine never
// opened the stream, only ended is closed.
func drain(stream <-chan events.EngineEvent, ended <-chan struct{}, each func(events.EngineEvent)) {
	for {
		select {
		case e, open := <-stream:
			if !open {
				return
			}
			each(e)
		case <-ended:
			return
		}
	}
}

// failure returns a short error for a failed run.
func (s *Stack) failure(ctx context.Context, op string, err error, t *translator, dir string) error {
	if auto.IsConcurrentUpdateError(err) {
		if held := heldLock(s.options.Stack, err.Error()); held != nil {
			return held
		}
		return fmt.Errorf("stack %q was being changed by another process; try again", s.options.Stack)
	}
	if s.stopped(ctx) {
		err := fmt.Errorf("%s of stack %q: %w", op, s.options.Stack, ErrCancelled)
		// After a cancel, errors without a resource, such as the program's, are only a result of the cancel.
		failures := slices.DeleteFunc(t.failures, func(f Failure) bool { return f.Name == "" })
		if len(failures) > 0 {
			err = fmt.Errorf("%w: %w", err, &FailedError{Op: op, Failures: failures, Dir: dir})
		}
		return err
	}
	failures := slices.Concat(t.failures, t.unsaid())
	if len(failures) == 0 {
		failures = []Failure{{Message: plain(err).Error()}}
	}
	return &FailedError{Op: op, Failures: failures, Dir: dir}
}
