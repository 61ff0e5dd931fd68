package upcmd_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
)

// TestHeldStack checks that commands neither change a locked stack nor ask questions about it.
func TestHeldStack(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"up", "deploy", "refresh", "destroy", "etcd snapshot restore --latest", "stack delete local"} {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			var asked []string
			w.Fake.Hold = func(stack, command string) (func(), error) {
				asked = append(asked, stack, command)
				return nil, &engine.LockedError{Stack: stack, PID: 42, User: "alice", Host: "here", Since: clitest.Time, Command: "devctl up"}
			}
			w.Run(append(strings.Fields(args), "--yes")...).Want(t, 1,
				`error: stack "local" is being changed by process 42 of alice on here since 2026-11-21T12:00:00Z (devctl up); wait for it, or end it with Ctrl-C`)
			command, _, _ := strings.Cut(strings.TrimSuffix(args, " local"), " --")
			if d := cmp.Diff([]string{"local", command}, asked); d != "" {
				t.Error(d)
			}
			if w.Touched() {
				t.Errorf("touched: %v", w.Env.Calls)
			}
		})
	}
}

// TestHeldToTheEnd checks that a stack stays locked until the last change is done.
func TestHeldToTheEnd(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Fake.Hold = func(string, string) (func(), error) {
		w.Env.Calls = append(w.Env.Calls, "hold")
		return func() { w.Env.Calls = append(w.Env.Calls, "release") }, nil
	}
	w.Run("up", "--yes").Want(t, 0)
	if d := cmp.Diff([]string{"hold", "open", "preview", "up", "supervise", "release"}, w.Env.Calls); d != "" {
		t.Error(d)
	}
}
