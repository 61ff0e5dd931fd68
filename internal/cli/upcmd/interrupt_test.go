package upcmd_test

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/session"
	"devctl/internal/engine"
	"devctl/stacks"
)

func TestInterruptedRuns(t *testing.T) {
	t.Parallel()
	begun := clitest.Event(engine.KindStarted, engine.OpCreate, "local:NodeGroup", "data")
	failed := &engine.FailedError{Op: "up", Failures: []engine.Failure{
		{Type: "devctl:local:NodeGroup", Name: "worker", Op: engine.OpCreate, Message: "interrupted; not started: worker-2"},
	}}
	for name, tc := range map[string]struct {
		args string
		fail error // returned in addition to the cancel error
		hard bool
		want []string
	}{
		"up": {args: "up --yes", want: []string{"cancelled: done so far: 2 created; the rest was not started\n",
			"next: devctl up continues where it stopped, devctl destroy removes the stack"}},
		"destroy": {args: "destroy --yes --no-backup", want: []string{"cancelled: done so far: 2 created; the rest was not started\n",
			"next: devctl destroy continues where it stopped"}},
		"up in the middle of a group": {args: "up --yes", fail: failed, want: []string{
			"cancelled: done so far: 2 created; not complete:\n  create worker nodes: interrupted; not started: worker-2\n", "next: devctl up continues"}},
		"up stopped at once": {args: "up --yes", fail: failed, hard: true, want: []string{
			"cancelled: done so far: 2 created; may be incomplete: creating data nodes, creating worker nodes\n", "next: devctl up continues"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			w.Env.UpEvents, w.Env.DestroyEvents, w.Env.FailCancelled = clitest.Creation(), clitest.Creation(), tc.fail
			ctx, cancel := context.WithCancel(t.Context())
			hard, kill := context.WithCancel(t.Context())
			w.Session.Hard = hard
			until := func(text string) {
				for !strings.Contains(w.Err.String(), text) {
					runtime.Gosched()
				}
			}
			if tc.hard {
				w.Env.UpEvents = append(w.Env.UpEvents, begun)
			}
			w.Env.OnRun = func(context.Context) {
				if slices.Equal(w.Env.Calls, []string{"open", "preview"}) {
					return // `up` has not changed anything yet
				}
				cancel()
				until("Ctrl-C again stops at once")
				if tc.hard {
					kill()
					until("Stopping at once")
				}
			}
			w.RunContext(ctx, strings.Fields(tc.args)...).Want(t, 130, tc.want...)
		})
	}
}

// TestEngineRepeatsNoInterrupt checks that an interrupt is only reported once. Without an interrupt, the same message
// of the engine is shown.
func TestEngineRepeatsNoInterrupt(t *testing.T) {
	t.Parallel()
	for interrupted, want := range map[bool]string{true: "", false: "12:00:00 error: update canceled\n"} {
		w := clitest.NewWorld(t)
		show := w.Session.Display()
		view := session.RunView{Show: show, Busy: map[string]engine.Event{}, Interrupted: func() bool { return interrupted }}
		view.Event(engine.Event{Kind: engine.KindDiagnostic, Severity: engine.SeverityError, Message: session.EngineCancelled})
		show.Close()
		if got := w.Err.String(); got != want {
			t.Errorf("interrupted %v: %q, want %q", interrupted, got, want)
		}
	}
}

func TestDeletedPasswordsAreNotListed(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	show := w.Session.Display()
	view := session.RunView{Show: show, Busy: map[string]engine.Event{}}
	for _, resource := range [][2]string{{"pki:Password", "redis-app"}, {"local:Network", "network"}} {
		view.Event(clitest.Event(engine.KindStarted, engine.OpDelete, resource[0], resource[1]))
		view.Event(clitest.Event(engine.KindFinished, engine.OpDelete, resource[0], resource[1]))
	}
	show.Close()

	if got := w.Err.String(); strings.Contains(got, "password") || !strings.Contains(got, "deleted network") {
		t.Errorf("it prints:\n%s", got)
	}
}

// TestInterruptedWhileItChecks checks that an early interrupt at least prints how to start the run again.
func TestInterruptedWhileItChecks(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	ctx, cancel := context.WithCancel(t.Context())
	w.Session.Host.Preflight = func(context.Context, *stacks.Spec) []error { cancel(); return nil }
	w.RunContext(ctx, "up", "--yes", "--allow-replace", "data-1").Want(t, 130, "cancelled: interrupted\n", "next: devctl up --allow-replace=data-1 starts again\n")
	if w.Touched() {
		t.Errorf("touched: %v", w.Env.Calls)
	}
}

// TestInterruptedWhileItDeploys checks that the existing machines heal from then on.
func TestInterruptedWhileItDeploys(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	ctx, cancel := context.WithCancel(t.Context())
	w.Cluster.OnStatus = func(int) { cancel() }
	w.RunContext(ctx, "up", "--yes").Want(t, 130, "cancelled: interrupted\n",
		"next: the controllers continue: devctl status --watch shows their progress\n")
	if d := cmp.Diff([]string{"open", "preview", "up", "supervise"}, w.Env.Calls); d != "" {
		t.Error(d)
	}
}
