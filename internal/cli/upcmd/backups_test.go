package upcmd_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/cli/clitest"
)

// backingUp returns a world whose stack has no backup yet, and completes the next one.
func backingUp(t *testing.T) *clitest.World {
	w := clitest.NewWorld(t)
	w.Cluster.Task = api.BackupTask{Backup: backup.Name(clitest.Time), Begun: clitest.Time}
	done, st := w.Cluster.Task, clitest.Status()
	done.Ended = clitest.Time
	st.Backups = api.BackupStatus{Backup: &done}
	w.Cluster.Statuses = []api.Status{st}
	return w
}

func TestDestroyTakesALastBackup(t *testing.T) {
	t.Parallel()
	earlier := func(w *clitest.World, key string) {
		sealed := &api.SealedSecrets{KeyID: backup.KeyID(key)}
		w.Session.Host.Backups = &clitest.FakeBackups{All: []backup.Info{{Name: "old", Time: clitest.Time, Secrets: sealed}}}
	}
	for name, c := range map[string]struct {
		prepare     func(*clitest.World, *api.Status)
		flags, says string
		taken       bool
	}{
		"the first stack": {taken: true},
		"not wanted":      {flags: "--no-backup"},
		"a new stack": {says: "would hide backup old of an earlier stack; devctl backup create takes one anyway",
			prepare: func(w *clitest.World, _ *api.Status) { earlier(w, "other") }},
		"a recovered stack": {taken: true, says: "devctl recover",
			prepare: func(w *clitest.World, _ *api.Status) { earlier(w, "simulated") }},
		"a restored stack": {taken: true, prepare: func(w *clitest.World, st *api.Status) {
			earlier(w, "other")
			st.Backups.Restore = st.Backups.Backup
		}},
		"no controller": {flags: "--quiet", says: "takes no last backup: the controllers do not respond",
			prepare: func(w *clitest.World, _ *api.Status) { w.Cluster.Statuses = nil }},
		"a part fails": {taken: true, says: "may lack the latest data: it lacks a volume",
			prepare: func(_ *clitest.World, st *api.Status) { st.Backups.Backup.Missing = "it lacks a volume" }},
		"it never ends": {flags: "--timeout 10ms", says: "not complete after 10ms",
			prepare: func(w *clitest.World, st *api.Status) { st.Backups.Backup = &w.Cluster.Task }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := backingUp(t)
			if c.prepare != nil {
				c.prepare(w, &w.Cluster.Statuses[0])
			}
			said := w.Run(strings.Fields("destroy --yes "+c.flags)...).Want(t, 0, c.says).Err
			if strings.Contains(said, "Backed up") != c.taken || !slices.Contains(w.Env.Calls, "destroy") {
				t.Errorf("want a backup: %v; got the calls %v and:\n%s", c.taken, w.Env.Calls, said)
			}
		})
	}
}

func TestDestroyAsksAgainAfterAFailedBackup(t *testing.T) {
	t.Parallel()
	w := backingUp(t)
	w.Cluster.Refuse = errors.New("the disk is full")
	w.Terminal("local", "no")
	w.Session.Streams.In = iotest.OneByteReader(w.Session.Streams.In) // a terminal does not read ahead
	w.Run("destroy").Want(t, 130, "the disk is full", "Destroy stack local anyway?")
	if slices.Contains(w.Env.Calls, "destroy") {
		t.Error("the stack was destroyed")
	}
}

func TestDestroyStopsAfterAFailedBackup(t *testing.T) {
	t.Parallel()
	w := backingUp(t)
	w.Write("stacks/Pulumi.local.yaml", clitest.LocalSpec+"  devctl:destroy: {onFailedBackup: stop}\n")
	w.Cluster.Refuse = errors.New("the disk is full")
	w.Run("destroy", "--yes").Want(t, 1, "nothing was removed", "the disk is full", "devctl destroy --no-backup")
	if slices.Contains(w.Env.Calls, "destroy") {
		t.Fatal("the stack was destroyed")
	}
	w.Run("destroy", "--yes", "--no-backup").Want(t, 0, "Removed stack local")
}

func TestDestroyNamesWhatIsInNoBackup(t *testing.T) {
	t.Parallel()
	server := func(name string, keys int64) backup.Server {
		return backup.Server{SavedServer: api.SavedServer{Name: name}, File: backup.File{Keys: keys}}
	}
	own := &api.SealedSecrets{KeyID: backup.KeyID("simulated")}
	stored := []backup.Info{
		{Name: "3", Time: clitest.Time, Secrets: own, Servers: []backup.Server{server("saved", 1)},
			Missing: map[string]string{"failing": "it is busy", "older": "it is busy", "volume files": "the disk is full"}},
		{Name: "2", Time: clitest.Time, Secrets: own, Servers: []backup.Server{server("older", 1), server("failing", 0)}},
		{Name: "1", Time: clitest.Time, Secrets: &api.SealedSecrets{KeyID: "earlier"}, Servers: []backup.Server{server("new", 1)}},
	}
	const all = "Redis server failing, Redis server new, volume files.\n"

	for name, c := range map[string]struct {
		flags, want string
		silent      bool
	}{
		"the last backup fails": {want: all},
		"no last backup":        {flags: "--no-backup", want: all},
		"no controller":         {silent: true, want: "Redis server failing, volume files.\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := backingUp(t)
			w.Session.Host.Backups = &clitest.FakeBackups{All: stored}
			w.Cluster.Requested = []api.RedisServer{{Name: "saved"}, {Name: "older"}, {Name: "failing"}, {Name: "new"}}
			w.Cluster.Statuses[0].Backups.Backup.Missing = "it lacks some parts"
			if c.silent {
				w.Cluster.Statuses = nil
			}

			w.Run(strings.Fields("destroy --yes "+c.flags)...).Want(t, 0,
				"warning: this data is in no backup: "+c.want,
				"No backup has the data of: "+c.want+"Other data is in 3 backups")
		})
	}
}
