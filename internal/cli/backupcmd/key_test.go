package backupcmd_test

import (
	"os"
	"path/filepath"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/secretfile"
	"devctl/internal/cli/clitest"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/host"
	"devctl/stacks"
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

func TestThePassphraseOpensBackupsOnANewMachine(t *testing.T) {
	t.Parallel()
	old := clitest.NewWorld(t)
	old.Write("stacks/Pulumi.local.yaml", clitest.ExampleSpecs[stacks.ProviderAWS])
	old.Environ[secretfile.PassphraseVariable] = "of the lost stack"
	old.Cluster.Statuses, old.Cluster.Shards = []api.Status{clitest.Status()}, []string{redisFile("private"), redisFile("b"), redisFile("c")}
	old.Cluster.Desired = &api.Deployment{Redis: api.RedisSpec{Shards: 3}}
	old.Run("backup", "save").Want(t, 0, "has 3 Redis keys")
	saved := filepath.Join(old.Environ["DEVCTL_HOME"], "backups", "local")

	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Environ[secretfile.PassphraseVariable] = "another one"
	w.Run("recover", "--yes", "--from", saved).Want(t, 1, "set DEVCTL_PASSPHRASE to the stack's passphrase")

	w.Cluster.Shards = old.Cluster.Shards
	w.Environ[secretfile.PassphraseVariable] = "of the lost stack"
	w.Run("recover", "--yes", "--from", saved).Want(t, 0, "Recovered stack local")
	if len(w.Cluster.SentKeys) != 3 {
		t.Errorf("the controllers got %q", w.Cluster.SentKeys)
	}
}
