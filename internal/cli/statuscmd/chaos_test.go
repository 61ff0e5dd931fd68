package statuscmd_test

import (
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
)

// TestChaosWithoutAFault covers all that ends before the probes start. test/e2e has the faults.
func TestChaosWithoutAFault(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	prints := func(r clitest.Result, want ...string) {
		t.Helper()
		for _, text := range want {
			if !strings.Contains(r.Out, text) {
				t.Errorf("stdout does not say %q:\n%s", text, r.Out)
			}
		}
	}
	prints(w.Run("chaos").Want(t, 0, "dry run"), "main-1,worker-1  yes", "no: it has the last copy of volume notes")
	w.Run("chaos", "node", "worker", "--yes").Want(t, 0, "chaos node worker-1 --run")
	prints(w.Run("chaos", "instance", "web", "-o", "json").Want(t, 0), `"dryRun": true`, `"name": "web-1"`)
	prints(w.Run("chaos", "node", "worker-2", "--run", "--yes").Want(t, cmdutil.ExitFailed, "nothing was ended"), "last copy")
	for want, args := range map[string][]string{
		`has no node "wroker-1"`: {"node", "wroker-1"},
		"unknown scope":          {"worker-1"},
		"takes one NAME":         {"node", ""},
		"--run needs":            {"--run", "--yes"},
		"needs confirmation":     {"node", "--run"},
		"--down does not take":   {"node", "--down=1h"},
		"--down is for nodes":    {"instance", "--down=1m"},
	} {
		w.Run(append([]string{"chaos"}, args...)...).Want(t, cmdutil.ExitUsage, want)
	}
	w.Terminal("n").Run("chaos", "zone", "--run").Want(t, cmdutil.ExitCancelled, "Crash zone a (main-1, worker-1)")
}
