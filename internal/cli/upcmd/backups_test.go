package upcmd_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/cli/clitest"
	"devctl/test/redisdata"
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

func TestDestroyNeedsALastBackup(t *testing.T) {
	t.Parallel()
	earlier := func(w *clitest.World, st *api.Status, key string) {
		sealed := &api.SealedSecrets{KeyID: backup.KeyID(key)}
		w.Session.Host.Backups = &clitest.FakeBackups{All: []backup.Info{{Name: "old", Time: clitest.Time, Secrets: sealed}}}
		st.Services = []api.ServiceStatus{{Name: "web"}}
	}
	silence := func(w *clitest.World, _ *api.Status) { w.Cluster.Statuses = nil }
	breakSpec := func(w *clitest.World, _ *api.Status) { w.Write("stacks/Pulumi.local.yaml", "no: spec\n") }

	for name, c := range map[string]struct {
		prepare        func(*clitest.World, *api.Status)
		flags, says    string
		taken, refused bool
	}{
		"the first stack": {taken: true},
		"not wanted":      {flags: "--no-backup"},
		"a new stack": {refused: true, says: "would hide backup old of an earlier stack",
			prepare: func(w *clitest.World, st *api.Status) { earlier(w, st, "other") }},
		"a recovered stack": {taken: true, says: "devctl recover",
			prepare: func(w *clitest.World, st *api.Status) { earlier(w, st, "simulated") }},
		"a restored stack": {taken: true, prepare: func(w *clitest.World, st *api.Status) {
			earlier(w, st, "other")
			st.Backups.Restore = st.Backups.Backup
		}},
		"no controller":                {refused: true, says: "the controllers do not respond", prepare: silence},
		"no controller, and no backup": {flags: "--no-backup", prepare: silence},
		"an invalid spec":              {refused: true, says: "it needs a valid spec", prepare: breakSpec},
		"no bucket": {refused: true, says: "no bucket for backups yet",
			prepare: func(w *clitest.World, _ *api.Status) {
				w.Cluster.Desired = &api.Deployment{Endpoint: api.EndpointSpec{Platform: "aws"}}
			}},
		"a part fails": {refused: true, says: "the last backup has failed: it lacks a volume",
			prepare: func(w *clitest.World, _ *api.Status) { w.Cluster.DropProblem = "it lacks a volume" }},
		"it never ends": {flags: "--timeout 10ms", refused: true, says: "not complete after 10ms",
			prepare: func(w *clitest.World, _ *api.Status) { w.Cluster.DropHangs = true }},
		"the spec says continue": {refused: true, says: "the disk is full", prepare: func(w *clitest.World, _ *api.Status) {
			w.Write("stacks/Pulumi.local.yaml", clitest.LocalSpec+"  devctl:destroy: {onFailedBackup: continue}\n")
			w.Cluster.Refuse = errors.New("the disk is full")
		}},
		"no data": {prepare: func(w *clitest.World, st *api.Status) {
			breakSpec(w, st)
			st.Redis = api.RedisStatus{}
		}},
		"never up": {prepare: func(w *clitest.World, _ *api.Status) { w.Env.Outputs = nil }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := backingUp(t)
			if c.prepare != nil {
				c.prepare(w, &w.Cluster.Statuses[0])
			}

			r := w.Run(strings.Fields("destroy --yes " + c.flags)...)
			if c.refused {
				r.Want(t, 1, c.says, "nothing was removed", "devctl destroy --no-backup deletes the data anyway")
			} else {
				r.Want(t, 0, c.says)
			}
			if strings.Contains(r.Err, "Backed up") != c.taken || slices.Contains(w.Env.Calls, "destroy") == c.refused {
				t.Errorf("want a backup: %v; got the calls %v and:\n%s", c.taken, w.Env.Calls, r.Err)
			}
			if closed := len(w.Cluster.Dropped) > 0 && !w.Cluster.Reopened; closed != c.taken {
				t.Errorf("the stack stays closed: %t, after the requests %v", closed, w.Cluster.Dropped)
			}
		})
	}
}

// What is left of a stack can take writes without its controllers.
func TestAnUnfinishedDestroyNeedsAnotherBackup(t *testing.T) {
	t.Parallel()
	w := backingUp(t)
	w.Env.Fail = errors.New("the network is in use")
	w.Run("destroy", "--yes").Want(t, 1, "Backed up", "the network is in use")

	w.Env.Fail, w.Cluster.Statuses = nil, nil
	w.Session.Host.Backups = &clitest.FakeBackups{All: []backup.Info{{Name: "last", Time: clitest.Time}}}
	w.Run("destroy", "--yes").Want(t, 1, "may have data that is newer than backup last", "the controllers do not respond")
	w.Run("destroy", "--yes", "--no-backup").Want(t, 0, "Removed stack local")
}

// Some services may run after a failed update, and a colleague may have completed it.
func TestDestroyNeedsABackupAfterAFailedFirstUpdate(t *testing.T) {
	t.Parallel()
	w := backingUp(t)
	w.Env.Outputs, w.Env.UpEvents = nil, clitest.Creation()
	w.Env.OnRun = func(context.Context) {
		if slices.Contains(w.Env.Calls, "up") {
			w.Env.Outputs, w.Env.Fail = clitest.EngineOutputs(clitest.Outputs()), errors.New("a node does not boot")
		}
	}
	w.Run("up", "--yes").Want(t, 1, "a node does not boot")

	w.Env.OnRun, w.Env.Fail, w.Cluster.Statuses = nil, nil, nil
	w.Run("destroy", "--yes").Want(t, 1, "nothing was removed", "the controllers do not respond")
}

func TestDestroyNamesWhatIsInNoBackup(t *testing.T) {
	t.Parallel()
	server := func(name string, keys int64) backup.Server {
		return backup.Server{Name: name, Keys: keys}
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
		want   string
		silent bool
	}{
		"the stack responds": {want: all},
		"no controller":      {silent: true, want: "Redis server failing, volume files.\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := backingUp(t)
			w.Session.Host.Backups = &clitest.FakeBackups{All: stored}
			w.Cluster.Requested = []api.RedisServer{{Name: "saved"}, {Name: "older"}, {Name: "failing"}, {Name: "new"}}
			if c.silent {
				w.Cluster.Statuses = nil
			}

			w.Run("destroy", "--yes", "--no-backup").Want(t, 0,
				"warning: this data is in no backup: "+c.want,
				"No backup has the data of: "+c.want+"Other data is in 3 backups")
		})
	}
}

func TestDestroyKeepsTheBackupOfServersHere(t *testing.T) {
	t.Parallel()
	file := string(redisdata.File("REDIS0010\x00\x01k\x01v"))
	for name, c := range map[string]struct {
		spec, shard string
		code, saved int
	}{
		"without a bucket": {shard: file, saved: 1},
		"the copy breaks":  {shard: file[:12], code: 1},
		"with a bucket":    {shard: file, spec: withBucket},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := onServer(t, c.spec, nil)
			w.Cluster.Desired = &api.Deployment{Redis: api.RedisSpec{Shards: 3}}
			w.Cluster.Shards = []string{file, file, c.shard}

			r := w.Run("destroy", "--yes").Want(t, c.code, "Backed up stack")
			if saved := strings.Count(r.Err, "on this machine. Keep it secret."); saved != c.saved {
				t.Errorf("want %d backups on this machine, and got:\n%s", c.saved, r.Err)
			}
			if failed := c.code != 0; w.Cluster.Reopened != failed || slices.Contains(w.Env.Calls, "destroy") == failed {
				t.Errorf("the stack is open: %t, after the calls %v", w.Cluster.Reopened, w.Env.Calls)
			}
		})
	}
}
