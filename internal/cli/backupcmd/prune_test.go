package backupcmd_test

import (
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
)

func TestPrune(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Listed = make([]api.Backup, 5)

	w.Run("backup", "prune", "--keep-last", "0", "--yes").Want(t, 2, "the last backup always stays")
	w.Run("backup", "prune").Want(t, 130, "nothing was changed")
	if len(w.Cluster.Listed) != 5 {
		t.Errorf("without a confirmation, %d backups are left", len(w.Cluster.Listed))
	}

	w.Run("backup", "prune", "--yes").Want(t, 0, "The servers now delete the backups from before")
	if len(w.Cluster.Listed) != 2 {
		t.Errorf("%d backups are left, want 2", len(w.Cluster.Listed))
	}
}
