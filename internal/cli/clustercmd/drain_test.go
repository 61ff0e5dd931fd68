package clustercmd_test

import (
	"testing"

	"devctl/internal/cli/clitest"
)

func TestDrainAndUndo(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Run("drain", "worker-2").Want(t, 0, "still run there: db")
	w.Run("drain", "worker-2", "--undo").Want(t, 0, "worker-2 takes instances again")
}
