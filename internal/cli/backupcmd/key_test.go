package backupcmd_test

import (
	"os"
	"path/filepath"
	"testing"

	"devctl/internal/backup"
	"devctl/internal/cli/clitest"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/host"
)

func keysOf(t *testing.T, w *clitest.World) backups.Keys {
	t.Helper()
	home, err := host.DataDir(w.Session.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	return backups.KeysOf(home, "local")
}

// TestDestroyKeepsTheKey uses a stack without backups of volumes. recover needs the key for its secrets.
func TestDestroyKeepsTheKey(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.local.yaml", "config: {'devctl:provider': local}")
	w.Run("destroy", "--yes", "--no-backup").Want(t, 0)
	if key, err := os.ReadFile(filepath.Join(string(keysOf(t, w)), backup.KeyID("simulated")+".key")); string(key) != "simulated\n" {
		t.Errorf("the key is %q, %v", key, err)
	}
}
