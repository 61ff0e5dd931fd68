package backupcmd_test

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
	"devctl/test/redisdata"
)

func testBackups() []backup.Info {
	var all []backup.Info
	for _, t := range []time.Time{clitest.Time.Add(-time.Minute), clitest.Time.Add(-6 * time.Hour)} {
		all = append(all, backup.Info{Name: backup.Name(t), Time: t, Shards: []backup.File{
			{Keys: 2, Size: 5000, SHA256: "aa"}, {Keys: 1, Size: 700, SHA256: "bb"}, {Keys: 0, Size: 100, SHA256: "cc"},
		}})
	}
	return all
}

func TestBackupList(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	if got := w.Run("backup", "list").Want(t, 0).Out; got != "There is no backup of stack local.\n" {
		t.Errorf("without any it says %q", got)
	}
	w.Session.Host.Backups = &clitest.FakeBackups{All: testBackups()}
	clitest.Golden(t, "backup/list.txt", w.Run("backup", "list").Want(t, 0).Out)
	clitest.Golden(t, "backup/list.json", w.Run("backup", "list", "-o", "json").Want(t, 0).Out)
}

func TestBackupListNamesADamagedDescription(t *testing.T) {
	t.Parallel()
	damaged := backup.Name(clitest.Time)
	for name, tc := range map[string]struct {
		intact []backup.Info
		want   string
	}{
		"others are intact":  {intact: testBackups(), want: testBackups()[0].Name},
		"it is the only one": {want: "There is no readable backup of stack local."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			w.Session.Host.Backups = &clitest.FakeBackups{All: tc.intact, Err: backup.Unreadable{damaged}}

			result := w.Run("backup", "list").Want(t, 0)
			clitest.WantWords(t, result.Out, tc.want)
			clitest.WantWords(t, result.Err, "warning: ", "the description of "+damaged+" is damaged")
		})
	}
}

// during returns the statuses while a task runs and after it has ended.
func during(set func(*api.BackupStatus, *api.BackupTask), task api.BackupTask, ended api.BackupTask) []api.Status {
	var all []api.Status
	for _, t := range []api.BackupTask{task, ended} {
		st := clitest.Status()
		set(&st.Backups, &t)
		all = append(all, st)
	}
	return all
}

func TestBackupCreate(t *testing.T) {
	t.Parallel()
	taken := func(b *api.BackupStatus, t *api.BackupTask) { b.Backup = t }
	task := api.BackupTask{Backup: "20261121T120000.000Z", Begun: clitest.Time, Of: 3}
	for name, tc := range map[string]struct {
		ended api.BackupTask
		code  int
		want  []string
	}{
		"complete": {api.BackupTask{Keys: 3}, 0, []string{"Backup 20261121T120000.000Z of stack local has 3 Redis keys. It is in volume devctl-local-backups."}},
		"no keys":  {api.BackupTask{}, 0, []string{"Stack local has no data, so there is nothing to back up."}},
		"partial": {api.BackupTask{Volumes: 2, Missing: "it lacks the Redis Cluster"}, 1,
			[]string{"has 2 volumes. It is in", "error: it lacks the Redis Cluster"}},
		"failed": {api.BackupTask{Problem: "no space left on device"}, 1,
			[]string{"error: backup 20261121T120000.000Z: no space left on device\n", "next: devctl backup create tries again"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			tc.ended.Backup, tc.ended.Begun, tc.ended.Ended = task.Backup, clitest.Time, clitest.Time.Add(time.Second)
			w.Cluster.Task, w.Cluster.Statuses = task, during(taken, task, tc.ended)
			w.Run("backup", "create").Want(t, tc.code, tc.want...)
		})
	}
}

func TestBackupRestore(t *testing.T) {
	t.Parallel()
	restored := func(b *api.BackupStatus, t *api.BackupTask) { b.Restore = t }
	task := api.BackupTask{Backup: testBackups()[0].Name, Begun: clitest.Time, Of: 3}
	for name, tc := range map[string]struct {
		ended api.BackupTask
		code  int
		want  []string
	}{
		"complete": {api.BackupTask{Writing: true, Keys: 3}, 0, []string{"Restored backup 20261121T115900.000Z into stack local: 3 Redis keys."}},
		"not empty": {api.BackupTask{Problem: "the stack has 1 key"}, 1,
			[]string{"error: backup 20261121T115900.000Z: the stack has 1 key\n", "--cluster tries again, devctl backup list shows other backups"}},
		"interrupted": {api.BackupTask{Problem: "no replica confirms it", Writing: true}, 1, []string{"next: devctl backup restore 20261121T115900.000Z --cluster continues"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			w.Session.Host.Backups = &clitest.FakeBackups{All: testBackups()}
			tc.ended.Backup, tc.ended.Begun, tc.ended.Ended, tc.ended.Of = task.Backup, clitest.Time, clitest.Time.Add(time.Second), 3
			w.Cluster.Task, w.Cluster.Statuses = task, during(restored, task, tc.ended)
			w.Run("backup", "restore", "--latest").Want(t, tc.code, tc.want...)
			if len(w.Cluster.Restored) != 1 || w.Cluster.Restored[0] != task.Backup {
				t.Errorf("the controllers were asked to restore %q", w.Cluster.Restored)
			}
		})
	}
	w, all := clitest.NewWorld(t), testBackups()
	all[0].Servers = []backup.Server{{SavedServer: api.SavedServer{Name: "cache"}}}
	w.Session.Host.Backups, w.Cluster.Task = &clitest.FakeBackups{All: all}, task
	ctx, cancel := context.WithCancel(t.Context())
	w.Cluster.Statuses, w.Cluster.OnStatus = during(restored, task, task), func(int) { cancel() }
	w.RunContext(ctx, "backup", "restore", "--latest").Want(t, 130, "devctl backup restore 20261121T115900.000Z --redis cache restores the rest")

	w = clitest.NewWorld(t)
	w.Run("backup", "restore", "--latest").Want(t, 1, `there is no backup of stack "local"`, "next: devctl backup save takes one")
	w.Run("backup", "restore").Want(t, cmdutil.ExitUsage, "give either the name of a backup, --latest or --at")
}

func TestDestroyLeavesBackups(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Session.Host.Backups = &clitest.FakeBackups{All: testBackups()}
	clitest.Golden(t, "backup/destroy.txt", w.Run("destroy", "--yes", "--no-backup").Want(t, 0).Err)
}

// redisFile returns a Redis file with the given keys. The value of each key is the key.
func redisFile(keys ...string) string {
	content := "REDIS0010"
	for _, key := range keys {
		text := string(rune(len(key))) + key
		content += "\x00" + text + text
	}
	return string(redisdata.File(content))
}

// TestBackupSave saves a backup on this machine and restores it from there.
func TestBackupSave(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Cluster.Desired = &api.Deployment{Redis: api.RedisSpec{Shards: 3}}
	w.Cluster.Shards = []string{redisFile("a", "b"), redisFile(), redisFile("c")}
	w.Run("backup", "save").Want(t, 0, "Backup 20261121T120000.000Z of stack local has 3 Redis keys. It is in ")
	if out := w.Run("backup", "list").Want(t, 0).Out; !strings.Contains(out, "20261121T120000.000Z  0s   3 Redis keys ") {
		t.Errorf("the list is\n%s", out)
	}
	w.Run("backup", "restore", "--latest").Want(t, 0, "Restored backup 20261121T120000.000Z into stack local: 3 Redis keys.")
	want := []string{"20261121T120000.000Z 0/3 false true", "20261121T120000.000Z 2/3 false true", "20261121T120000.000Z 2/3 true true"}
	if diff := cmp.Diff(want, w.Cluster.SentKeys); diff != "" {
		t.Errorf("the controllers were given (-want +got):\n%s", diff)
	}
	w.Cluster.Refuse = &api.Error{Status: http.StatusConflict, Message: "the stack has 3 keys"}
	w.Run("backup", "restore", "--latest").Want(t, 1, "the stack has 3 keys", "--cluster tries again, devctl backup list shows other backups")
	w.Cluster.Refuse = errors.New("the connection is lost")
	w.Run("backup", "restore", "20261121T120000.000Z").Want(t, 1, "the connection is lost", "next: devctl backup restore 20261121T120000.000Z --cluster continues")
	w.Run("backup", "restore", "other").Want(t, 1, `there is no backup "other" of stack "local"`, "next: devctl backup list shows the names")

	full := w.Cluster.Shards
	w.Cluster.Shards = []string{redisFile(), redisFile(), redisFile()}
	w.Fake.Now = func() time.Time { return clitest.Time.Add(time.Minute) }
	w.Run("backup", "save").Want(t, 1, "save a backup: the stack has no data to back up")
	if out := w.Run("backup", "list").Want(t, 0).Out; strings.Count(out, "\n") != 2 {
		t.Errorf("after an empty one the list is\n%s", out)
	}
	w.Cluster.Shards = full

	file := filepath.Join(w.Environ["DEVCTL_HOME"], "backups", "local", "20261121T120000.000Z", "shard-1.rdb")
	if err := os.WriteFile(file, []byte(redisFile("a", "x")), 0o600); err != nil {
		t.Fatal(err)
	}
	w.Cluster.Refuse, w.Cluster.SentKeys = nil, nil
	w.Run("backup", "restore", "--latest").Want(t, 1, "backup 20261121T120000.000Z (shard-1.rdb) is damaged")
	if len(w.Cluster.SentKeys) > 0 {
		t.Errorf("keys of a damaged backup were sent: %q", w.Cluster.SentKeys)
	}

	broken := clitest.Status()
	broken.Redis.State = "fail"
	w.Cluster.Statuses = []api.Status{broken}
	w.Run("backup", "save").Want(t, 1, "nothing was saved", "the Redis Cluster is incomplete: state fail", "next: devctl status")
}

func TestBackupOfServers(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	st := clitest.Status()
	w.Cluster.Desired = &api.Deployment{} // there is no Redis Cluster
	w.Cluster.Statuses, w.Cluster.Shards = []api.Status{st}, []string{redisFile("a", "b")}
	w.Cluster.Requested = []api.RedisServer{{Name: "cache"}, {Name: "broken"}, {Name: "page", Expires: clitest.Time}, {Name: "gone", Deleted: true}, {Name: "queue"}}
	const name = "20261121T120000.000Z"
	w.Run("backup", "save").Want(t, 1, "has 4 Redis keys", "lacks the Redis server broken (it does not run)")
	w.Run("backup", "restore", name).Want(t, 1, "4 Redis keys", "not restored, because the backup lacks it: Redis server broken")
	w.Run("backup", "restore", "--latest", "--server", "queue").Want(t, 0, "2 Redis keys")
	w.Run("backup", "restore", "--latest", "--redis", "broken").Want(t, 1, "there is no backup with data of the Redis server broken")
	if diff := cmp.Diff([]string{name + " cache", name + " queue", name + " queue"}, w.Cluster.Restored); diff != "" {
		t.Errorf("restored (-want +got):\n%s", diff)
	}
	const missing = "Servers that were missing"
	if said := w.Run("backup", "restore", name, "--redis", "cache").Want(t, 0).Err; strings.Contains(said, missing) {
		t.Errorf("for a server that exists, it says %s", said)
	}
	w.Cluster.Requested = w.Cluster.Requested[1:]
	w.Run("backup", "restore", name, "--redis", "cache").Want(t, 0, missing)
	w.Cluster.Refuse = &api.Error{Status: http.StatusPreconditionFailed, Message: "it is not empty"}
	w.Run("backup", "restore", name).Want(t, 1, "it is not empty")
	w.Cluster.Refuse = errors.New("the connection is lost")
	w.Run("backup", "restore", name).Want(t, 1, "next: devctl backup restore "+name+" --redis cache --redis queue continues")
}

// TestLatestBackupOfEmptyCluster has a backup that was taken for a server, after the Redis Cluster had lost its keys.
func TestLatestBackupOfEmptyCluster(t *testing.T) {
	t.Parallel()
	w, all := clitest.NewWorld(t), testBackups()
	all[0].Shards = make([]backup.File, 3)
	all[0].Servers = []backup.Server{{SavedServer: api.SavedServer{Name: "cache"}, File: backup.File{Keys: 1}}}
	w.Session.Host.Backups = &clitest.FakeBackups{All: all}
	w.Run("backup", "restore", "--latest").Want(t, 1, "has no keys of the Redis Cluster", "next: devctl backup restore "+all[1].Name)
	if len(w.Cluster.Restored) > 0 {
		t.Errorf("restored %q", w.Cluster.Restored)
	}
}

func TestAFirstBackupHidesNoneOfAnEarlierStack(t *testing.T) {
	t.Parallel()
	w, all := clitest.NewWorld(t), testBackups()
	all[0].First = true
	w.Session.Host.Backups = &clitest.FakeBackups{All: all}
	w.Run("backup", "restore", "--latest").Want(t, 1, "the first one of a new stack", "next: devctl backup restore "+all[1].Name)
}

func TestOnlyItsNameSelectsABackupOfReplacedData(t *testing.T) {
	t.Parallel()
	w, all := clitest.NewWorld(t), testBackups()
	for i := range all {
		all[i].Servers = []backup.Server{{SavedServer: api.SavedServer{Name: "cache"}, File: backup.File{Keys: 1}}}
	}
	all[0].Replaced = true
	w.Session.Host.Backups = &clitest.FakeBackups{All: all}

	clitest.WantWords(t, w.Run("backup", "list").Want(t, 0).Out, "only replaced data")
	for _, choice := range []string{"--latest", "--at=0s ago", all[0].Name} {
		w.Run("backup", "restore", choice, "--redis", "cache").Want(t, 0)
	}
	want := []string{all[1].Name + " cache", all[1].Name + " cache", all[0].Name + " cache"}
	if diff := cmp.Diff(want, w.Cluster.Restored); diff != "" {
		t.Errorf("restored (-want +got):\n%s", diff)
	}
}

func TestRestoreAsksBeforeItReplacesKeys(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Cluster.Desired = &api.Deployment{}
	w.Cluster.Shards = []string{redisFile("a")}
	w.Cluster.Requested = []api.RedisServer{{Name: "cache"}}
	w.Run("backup", "save").Want(t, 0)
	w.Cluster.Holding = map[string]api.RedisUsage{"": {Keys: 5}, "cache": {Keys: 5}}
	w.Cluster.Servers = []api.RedisServerStatus{{RedisServer: api.RedisServer{Name: "cache"}}}

	const name = "20261121T120000.000Z"
	w.Run("backup", "restore", name, "--redis", "cache").Want(t, cmdutil.ExitUsage, "needs confirmation")
	w.Run("backup", "restore", name, "--redis", "cache", "--yes").Want(t, 0)
	w.Run("backup", "restore", "--latest").Want(t, cmdutil.ExitUsage, "needs confirmation")
	w.Run("backup", "restore", "--latest", "--yes").Want(t, 0, "backup restore replaced --redis cache brings the replaced keys back")
	w.Run("backup", "restore", name, "--redis", "cache", "--yes", "--no-backup").Want(t, 0)
	w.Cluster.Servers[0].Restoring = name
	w.Run("backup", "restore", name, "--redis", "cache").Want(t, 0) // it continues

	stored := testBackups()[0].Name
	done := api.BackupTask{Backup: stored, Begun: clitest.Time, Ended: clitest.Time}
	w.Session.Host.Backups = &clitest.FakeBackups{All: testBackups()}
	w.Cluster.Task = done
	w.Cluster.Statuses[0].Backups.Restore = &done
	w.Cluster.Shards = []string{redisFile("a"), redisFile("b"), redisFile("c")}
	w.Terminal("no")
	w.Run("backup", "restore", stored, "--cluster").Want(t, 130, "Replace keys in the Redis Cluster with those from 1m ago?")
	w.Terminal("yes")
	w.Run("backup", "restore", stored, "--cluster").Want(t, 0)

	want := []string{name + " cache over keys", name + " cache over keys", name + " cache over unsaved keys", name + " cache", stored + " over keys"}
	if diff := cmp.Diff(want, w.Cluster.Restored); diff != "" {
		t.Errorf("restored (-want +got):\n%s", diff)
	}
}

func TestBackupOfUnknownDump(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Cluster.Desired = &api.Deployment{}
	w.Cluster.Shards = []string{string(redisdata.File("REDIS0010\x63\x01k"))}
	w.Cluster.Requested = []api.RedisServer{{Name: "cache"}}
	w.Run("backup", "save").Want(t, 0, "warning: backup 20261121T120000.000Z has the Redis server cache unchecked")
	if out := w.Run("backup", "list").Want(t, 0).Out; !strings.Contains(out, "unchecked: Redis server cache") {
		t.Errorf("the list is\n%s", out)
	}

	w.Run("backup", "restore", "--latest").Want(t, 1, "the type 99 of a value is unknown", "devctl backup export")
	if len(w.Cluster.Restored) > 0 {
		t.Errorf("restored %q", w.Cluster.Restored)
	}
	folder := filepath.Join(t.TempDir(), "export")
	w.Run("backup", "export", "--to", folder).Want(t, 0)
	if file, err := os.ReadFile(filepath.Join(folder, "redis", "cache.rdb")); string(file) != w.Cluster.Shards[0] {
		t.Errorf("the export has %q: %v", file, err)
	}

	if err := os.WriteFile(w.Spec("local").SecretsFile(), []byte("<<<<<<< a conflict"), 0o600); err != nil {
		t.Fatal(err)
	}
	partial := w.Run("backup", "export", "--to", folder+"-2").Want(t, 1)
	clitest.WantWords(t, partial.Out, "secret variables failed read them from the project")
}
