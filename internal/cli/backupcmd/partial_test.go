package backupcmd_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/cli/clitest"
)

const (
	wholeName   = "20261121T120000.000Z"
	partialName = "20261121T130000.000Z"
)

// withTwoBackups saves a whole backup of a new stack, and another one after a fault of its Redis Cluster.
func withTwoBackups(t *testing.T, fault func(*clitest.World)) *clitest.World {
	t.Helper()
	w, _ := clitest.WithServices(t)
	st := clitest.Status()
	shards := []string{redisFile("private"), redisFile("b"), redisFile("c")}
	w.Cluster.Statuses, w.Cluster.Shards = []api.Status{st}, slices.Clone(shards)
	w.Cluster.Desired = &api.Deployment{Redis: api.RedisSpec{Shards: 3}}
	w.Cluster.Requested = []api.RedisServer{{Name: "cache"}}
	w.Run("backup", "save").Want(t, 0, "has 4 Redis keys", "The key for the backups is in")
	fault(w)
	w.Fake.Now = func() time.Time { return clitest.Time.Add(time.Hour) }
	w.Run("backup", "save").Want(t, 1, "has 1 Redis key.", "lacks the Redis Cluster")
	w.Cluster.Statuses, w.Cluster.Shards, w.Cluster.Desired = []api.Status{st}, shards, nil
	return w
}

func loseShard(w *clitest.World) { w.Cluster.Statuses[0].Redis.State = "fail" }

// wantRestored checks that the server came from the partial backup, and the plain shards from the whole one.
func wantRestored(t *testing.T, w *clitest.World) {
	t.Helper()
	shards := []string{wholeName + " 0/3 false true", wholeName + " 1/3 false true", wholeName + " 2/3 true true"}
	if !slices.Equal(w.Cluster.SentKeys, shards) || !slices.Equal(w.Cluster.Restored, []string{partialName + " cache"}) {
		t.Errorf("the controllers got the shards %q and the servers %q", w.Cluster.SentKeys, w.Cluster.Restored)
	}
}

func TestRestorePartialBackup(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*clitest.World){
		"a shard is lost":        loseShard,
		"slots move":             func(w *clitest.World) { w.Cluster.Statuses[0].Redis.Resharding = &api.Resharding{} },
		"a copy breaks off":      func(w *clitest.World) { w.Cluster.Shards[2] = w.Cluster.Shards[2][:12] },
		"a restore is half done": func(w *clitest.World) { w.Cluster.Statuses[0].Backups.Restore = &api.BackupTask{Writing: true} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := withTwoBackups(t, fault)
			if out := w.Run("backup", "list").Want(t, 0).Out; strings.Count(out, "Redis Cluster") != 1 {
				t.Errorf("the list is\n%s", out)
			}
			w.Run("backup", "restore", "--latest").Want(t, 1, "local: 1 Redis key", "next: devctl backup restore "+wholeName+" --cluster")
			w.Run("backup", "restore", "--latest", "--cluster").Want(t, 0, "local: 3 Redis keys")
			wantRestored(t, w)
			w.Run("backup", "restore", partialName).Want(t, 1, "lacks the Redis Cluster", "as it was 1h0m ago")
			w.Run("backup", "restore", partialName, "--cluster").Want(t, 1, "with data of the Redis Cluster")
		})
	}
}

func TestRecoverTakesLastCopies(t *testing.T) {
	t.Parallel()
	w := withTwoBackups(t, loseShard)
	w.Run("recover", partialName, "--yes").Want(t, 1, "nothing was changed", "lacks the Redis Cluster", "--partial")
	w.Run("recover", "--yes").Want(t, 0, "Redis Cluster from backup "+wholeName+" (1h0m old)")
	wantRestored(t, w)
}

func TestEncryptedBackupNeedsItsKey(t *testing.T) {
	t.Parallel()
	w := withTwoBackups(t, loseShard)
	for number := range 4 {
		text, err := os.ReadFile(filepath.Join(w.Environ["DEVCTL_HOME"], "backups/local", wholeName, backup.FileName(number)))
		if !bytes.HasPrefix(text, []byte("age-encryption.org/v1")) || bytes.Contains(text, []byte("private")) {
			t.Errorf("file %d is %q: %v", number, text, err)
		}
	}
	if err := os.RemoveAll(string(keysOf(t, w))); err != nil {
		t.Fatal(err)
	}
	w.Run("recover", "--yes", "--new-secrets").Want(t, 1, "nothing was changed", "find the key of the Redis server", "--key")
}
