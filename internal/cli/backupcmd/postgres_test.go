package backupcmd_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/cli/clitest"
	"devctl/internal/kinds/postgres/postgresbackups"
	"devctl/internal/ops/host"
)

// withWiki returns a status with a server that runs.
func withWiki() api.Status {
	st := clitest.Status()
	st.Postgres = []api.PostgresServer{{Name: "wiki", Archive: "2", Copies: []api.PostgresCopy{{Number: 1, Node: "worker-1", State: api.CopyPrimary}}}}
	return st
}

func TestPostgresRestore(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{withWiki()}
	w.Run("up", "--yes").Want(t, 0)
	from, until := clitest.Time.Add(-2*time.Hour), clitest.Time.Add(-time.Hour)
	w.Cluster.Ranges = []api.PostgresRange{{Server: "wiki", Archive: "1", KeyID: "ab", From: from, Until: until}}
	restore := func(args ...string) clitest.Result { return w.Run(append([]string{"postgres", "restore"}, args...)...) }

	restore("wiki").Want(t, 2, "--to")
	restore("wiki'; DROP", "--to", "latest").Want(t, 2, "is not a name")
	restore("wiki/pages", "--to", "latest").Want(t, 2, "a whole server")
	restore("wiki", "--to", "90m ago").Want(t, 2, "needs confirmation")
	restore("wiki", "--to", "3h ago", "--yes").Want(t, 1, "nothing was changed", "is outside its backups", w.Cluster.Ranges[0].String())
	restore("wiki", "--to", "1m ago", "--yes").Want(t, 1, "is outside its backups", "may lack its last commits: it has no primary")
	restore("shop", "--to", "latest", "--yes").Want(t, 1, "has no backups")
	restore("shop", "--to", "latest", "--as", "wiki", "--yes").Want(t, 1, "there already is")
	if len(w.Cluster.PostgresRestores) > 0 {
		t.Fatalf("refused commands have sent %+v", w.Cluster.PostgresRestores)
	}

	w.Cluster.Unlogged = []string{"wiki/public.carts"}
	restore("wiki", "--to", "90m ago", "--yes", "--no-backup").Want(t, 0, "may lack the last commits", "has the data of", "wiki/public.carts")
	if got := w.Cluster.PostgresRestores; len(got) != 1 || !got[0].NoBackup || got[0].Replace != "2" || got[0].From.ID != "1" || !got[0].From.Time.Equal(from.Add(30*time.Minute)) {
		t.Errorf("it has sent %+v", got)
	}

	copied := withWiki()
	copied.Postgres = append(copied.Postgres, copied.Postgres[0])
	copied.Postgres[1].Name = "wiki-old"
	w.Cluster.Statuses = []api.Status{withWiki(), copied}
	restore("wiki", "--to", "90m ago", "--as", "wiki-old").Want(t, 0, "wiki-old has the data of") // it replaces nothing
}

// saveBase stores a base backup of the server wiki, as the controllers of the lost stack would.
func saveBase(t *testing.T, to backup.LogWriter, segment int, at time.Time) wal.Point {
	t.Helper()
	return saveBaseOn(t, "", to, segment, at)
}

func saveBaseOn(t *testing.T, architecture string, to backup.LogWriter, segment int, at time.Time) wal.Point {
	t.Helper()
	codec, err := postgresbackups.NewCodec(lostKey)
	if err != nil {
		t.Fatal(err)
	}
	point, err := codec.SaveBase(t.Context(), to, strings.NewReader(fmt.Sprintf(
		`{"server": {"name": "wiki", "secret": "old", "architecture": %q}, `+
			`"file": {"archive": "1", "name": "00000001%016X", "time": %q}}`+"\nfiles", architecture, segment, api.ExactTime(at))))
	if err != nil {
		t.Fatal(err)
	}
	return point
}

func TestRecoverPostgresFromAnotherCloud(t *testing.T) {
	t.Parallel()
	latest := clitest.Time.Add(time.Hour)
	for name, want := range map[string]time.Time{"": latest, backup.Name(clitest.Time): clitest.Time} {
		backups, _, serve := bucket(t, "s3://kept/prod")
		w, command := lostWorld(t, backups, func(_ *clitest.World, b *backup.Info) {
			b.Postgres = []wal.Point{saveBase(t, backups, 1, clitest.Time)}
		})
		saveBase(t, backups, 5, latest)
		serve(w)
		command = append(append(command, "--from", "digitalocean://fra1/kept/prod"), strings.Fields(name)...)
		w.Run(command...).Want(t, 1, "nothing was changed", "devctl:postgres")

		turnOnPostgres(t, w)
		w.Run(command...).Want(t, 0, "as of "+api.ExactTime(want), "Recovered stack local")
		got := w.Cluster.PostgresRestores
		if len(got) != 1 || got[0].Replace != "" || !got[0].From.Time.Equal(want) || got[0].Contents == nil || got[0].Contents.Server.Secret != "old" {
			t.Errorf("backup %q: it has sent %+v", name, got)
		}
	}
}

// TestRecoverPostgresAfterSave has its latest backup on this machine, and later commits in the stack's own archive.
func TestRecoverPostgresAfterSave(t *testing.T) {
	t.Parallel()
	home, archive, latest := t.TempDir(), backup.Dir(t.TempDir()), clitest.Time.Add(time.Hour)
	saved := backup.Dir(filepath.Join(home, "backups", "local"))
	w, command := lostWorld(t, saved, func(_ *clitest.World, b *backup.Info) { b.Postgres = []wal.Point{saveBase(t, saved, 1, clitest.Time)} })
	saveBase(t, archive, 5, latest)
	own, err := host.DataDir(w.Session.Getenv)
	if err := errors.Join(err, os.CopyFS(own, os.DirFS(home))); err != nil {
		t.Fatal(err)
	}
	w.Session.Driver("local").Host.ReadBackups = func(string) backup.Reader { return archive }
	turnOnPostgres(t, w)
	w.Run(command...).Want(t, 0, "as of "+api.ExactTime(latest))
	if got := w.Cluster.PostgresRestores; len(got) != 1 || got[0].Contents == nil || got[0].Contents.Last.Number != 5 {
		t.Errorf("it has sent %+v", got)
	}
}

func TestRecoverPostgresFromOtherProcessors(t *testing.T) {
	t.Parallel()
	other := map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]
	dir := t.TempDir()
	w, command := lostWorld(t, backup.Dir(dir), func(_ *clitest.World, b *backup.Info) {
		b.Postgres = []wal.Point{saveBaseOn(t, other, backup.Dir(dir), 1, clitest.Time)}
	})
	turnOnPostgres(t, w)
	command = append(command, "--from", dir)
	w.Run(command...).Want(t, 1, "nothing was changed", "wiki are for "+other, "postgres export", "--partial")
	w.Run(append(command, "--partial")...).Want(t, 0, "left out", "Recovered stack local")
	if got := w.Cluster.PostgresRestores; len(got) > 0 || len(w.Cluster.SentKeys) == 0 {
		t.Errorf("it has restored %+v, or no keys", got)
	}
}

func turnOnPostgres(t *testing.T, w *clitest.World) {
	t.Helper()
	spec, err := os.ReadFile(filepath.Join(w.Dir, "stacks/Pulumi.local.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	w.Write("stacks/Pulumi.local.yaml", strings.Replace(string(spec), "config:\n", "config:\n  devctl:postgres: {}\n", 1))
	w.Cluster.Statuses = []api.Status{withWiki()}
}
