package commands_test

import (
	"testing"

	"devctl/internal/cli/clitest"
)

func TestOperatingRefusesBadArguments(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Run("rollback", "last").Want(t, 2, `"last" is not the number of a release`)
	w.Run("logs", "main-1", "--since", "soon").Want(t, 2, `--since does not take "soon"`)
	w.Run("deploy", "web").Want(t, 2, "names no Compose files")
}
