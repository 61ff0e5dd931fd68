package backupcmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/internal/backup"
	"devctl/internal/cli/clitest"
	"devctl/internal/clouds/localcloud"
	"devctl/test/size"
)

func wantRows(t *testing.T, r clitest.Result, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(r.Out, text) {
			t.Errorf("no row says %q:\n%s", text, r.Out)
		}
	}
}

func TestExportFromABucket(t *testing.T) {
	t.Parallel()
	backups, _, serve := bucket(t, "s3://kept/prod")
	w, _ := lostWorld(t, backups, nil)
	serve(w)
	export := func(args ...string) []string {
		return append([]string{"backup", "export", "--from", "digitalocean://fra1/kept/prod"}, args...)
	}
	out := filepath.Join(t.TempDir(), "new")
	w.Run(export()...).Want(t, 2, "--to is missing")
	w.Run(export("--to", out, "yesterday")...).Want(t, 1, `there is no backup yesterday of stack "prod"`)
	wantRows(t, w.Run(export("--to", t.TempDir())...).Want(t, 1, "1 of 2 parts"), "with --key")
	wantRows(t, w.Run(export("--to", out, "--key", filepath.Join(w.Dir, "lost.key"))...).Want(t, 0), "secrets.json")
	w.Run(export("--to", out)...).Want(t, 2, "is not empty")
	got, err := os.ReadFile(filepath.Join(out, "redis-cluster", "shard-1.rdb"))
	if string(got) != w.Cluster.Shards[0] || w.Touched() {
		t.Errorf("got %q, %v, after %v", got, err, w.Env.Calls)
	}
}

func TestExportLeavesOutWhatFails(t *testing.T) {
	t.Parallel()
	dir, out := t.TempDir(), t.TempDir()
	w, _ := lostWorld(t, backup.Dir(dir), func(_ *clitest.World, b *backup.Info) {
		b.Shards[0].SHA256, b.Missing = "00", map[string]string{"volume data": "no answer"}
	})
	r := w.Run("backup", "export", "--from", dir, "--key", filepath.Join(w.Dir, "lost.key"), "--to", out)
	wantRows(t, r.Want(t, 1, "2 of 3 parts"), "is damaged", "not in the backup: no answer")
	if got, _ := os.ReadDir(out); len(got) != 1 || got[0].Name() != "secrets.json" {
		t.Errorf("it has written %v", got)
	}
}

func TestExportOfOnePart(t *testing.T) {
	t.Parallel()
	dir, out := t.TempDir(), t.TempDir()
	w, _ := lostWorld(t, backup.Dir(dir), func(_ *clitest.World, b *backup.Info) {
		b.Missing = map[string]string{"volume data": "no answer"}
	})
	export := []string{"backup", "export", "--from", dir, "--key", filepath.Join(w.Dir, "lost.key"), "--to", out}

	w.Run(append(export, "--volume", "data")...).Want(t, 1, "there is no backup with data of the volume data")
	w.Run(append(export, "--cluster")...).Want(t, 0)
	if got, _ := os.ReadDir(out); len(got) != 1 || got[0].Name() != "redis-cluster" {
		t.Errorf("it has written %v", got)
	}
}

// Only Redis finds the fault of the second shard: all checksums are right.
func TestCheckLoadsEachShard(t *testing.T) {
	t.Parallel()
	size.Long(t, "it builds the image")
	dir := backup.Dir(t.TempDir())
	w, _ := lostWorld(t, dir, func(_ *clitest.World, b *backup.Info) {
		file, err := dir.Write(t.Context(), b.Name, 1, strings.NewReader(redisFile("d", "d")))
		if err != nil {
			t.Fatal(err)
		}
		b.Shards, b.Secrets = append(b.Shards, file), nil
	})
	w.Session.Host.Scratch = localcloud.Scratch
	wantRows(t, w.Run("backup", "check", "--from", string(dir)).Want(t, 1, "1 of 2 parts"), "3 keys", "duplicated key")
}
