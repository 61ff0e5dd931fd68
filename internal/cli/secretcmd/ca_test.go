package secretcmd_test

import (
	"testing"

	"devctl/internal/cli/clitest"
)

func TestCARotateRefusals(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Run("ca", "rotate").Want(t, 2, "needs confirmation")
	w.Run("ca", "rotate", "now", "--yes").Want(t, 2)
	w.Run("ca", "rotate", "--finish", "--yes").Want(t, 1, "none has begun", "next: devctl ca rotate")
	w.Terminal("no").Run("ca", "rotate").Want(t, 130, "Replace the CA of stack local?", "nothing was changed")
	w.Env.Outputs = nil
	w.Run("ca", "rotate", "--yes").Want(t, 1, `stack "local" is not up`)
	if len(w.Env.Calls) > 0 {
		t.Errorf("the engine was called: %q", w.Env.Calls)
	}
}
