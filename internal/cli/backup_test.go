package cli

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc64"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/backup"
)

type fakeBackups struct {
	localBackups
	all []backup.Info
}

func (f *fakeBackups) List(context.Context, string) ([]backup.Info, error) { return f.all, nil }
func (f *fakeBackups) Remove(context.Context, string) error                { return nil }

func testBackups() []backup.Info {
	var all []backup.Info
	for _, t := range []time.Time{testTime.Add(-time.Minute), testTime.Add(-6 * time.Hour)} {
		all = append(all, backup.Info{Name: backup.Name(t), Time: t, Shards: []backup.File{
			{Keys: 2, Size: 5000, SHA256: "aa"}, {Keys: 1, Size: 700, SHA256: "bb"}, {Keys: 0, Size: 100, SHA256: "cc"},
		}})
	}
	return all
}

func TestBackupList(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	if got := w.run("backup", "list").want(t, 0).out; got != "There is no backup of stack local.\n" {
		t.Errorf("without any it says %q", got)
	}
	w.deps.backups = &fakeBackups{all: testBackups()}
	golden(t, "backup/list.txt", w.run("backup", "list").want(t, 0).out)
	golden(t, "backup/list.json", w.run("backup", "list", "-o", "json").want(t, 0).out)
}

// during returns the statuses while a task runs and after it has ended.
func during(set func(*api.BackupStatus, *api.BackupTask), task api.BackupTask, ended api.BackupTask) []api.Status {
	var all []api.Status
	for _, t := range []api.BackupTask{task, ended} {
		st := testStatus()
		set(&st.Backups, &t)
		all = append(all, st)
	}
	return all
}

func TestBackupCreate(t *testing.T) {
	t.Parallel()
	taken := func(b *api.BackupStatus, t *api.BackupTask) { b.Backup = t }
	task := api.BackupTask{Backup: "20261121T120000.000Z", Begun: testTime, Of: 3}
	for name, tc := range map[string]struct {
		ended api.BackupTask
		code  int
		want  []string
	}{
		"complete": {api.BackupTask{Keys: 3}, 0, []string{"Backup 20261121T120000.000Z of stack local has 3 keys. It is in volume devctl-local-backups."}},
		"no keys":  {api.BackupTask{}, 0, []string{"Stack local has no keys, so there is nothing to back up."}},
		"failed": {api.BackupTask{Problem: "no space left on device"}, 1,
			[]string{"error: backup 20261121T120000.000Z: no space left on device\n", "next: devctl backup create tries again"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			tc.ended.Backup, tc.ended.Begun, tc.ended.Ended = task.Backup, testTime, testTime.Add(time.Second)
			w.cluster.task, w.cluster.statuses = task, during(taken, task, tc.ended)
			w.run("backup", "create").want(t, tc.code, tc.want...)
		})
	}
}

func TestBackupRestore(t *testing.T) {
	t.Parallel()
	restored := func(b *api.BackupStatus, t *api.BackupTask) { b.Restore = t }
	task := api.BackupTask{Backup: testBackups()[0].Name, Begun: testTime, Of: 3}
	for name, tc := range map[string]struct {
		ended api.BackupTask
		code  int
		want  []string
	}{
		"complete": {api.BackupTask{Writing: true, Keys: 3}, 0, []string{"Restored backup 20261121T115900.000Z into stack local: 3 keys."}},
		"not empty": {api.BackupTask{Problem: "the stack has 1 key"}, 1,
			[]string{"error: backup 20261121T115900.000Z: the stack has 1 key\n", "next: devctl destroy and devctl up empty the stack"}},
		"interrupted": {api.BackupTask{Problem: "no replica confirms it", Writing: true}, 1, []string{"next: devctl backup restore 20261121T115900.000Z continues"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.deps.backups = &fakeBackups{all: testBackups()}
			tc.ended.Backup, tc.ended.Begun, tc.ended.Ended, tc.ended.Of = task.Backup, testTime, testTime.Add(time.Second), 3
			w.cluster.task, w.cluster.statuses = task, during(restored, task, tc.ended)
			w.run("backup", "restore", "--latest").want(t, tc.code, tc.want...)
			if len(w.cluster.restored) != 1 || w.cluster.restored[0] != task.Backup {
				t.Errorf("the controllers were asked to restore %q", w.cluster.restored)
			}
		})
	}
	w, all := newWorld(t), testBackups()
	all[0].Servers = []backup.Server{{SavedServer: api.SavedServer{Name: "cache"}}}
	w.deps.backups, w.cluster.task = &fakeBackups{all: all}, task
	ctx, cancel := context.WithCancel(t.Context())
	w.cluster.statuses, w.cluster.onStatus = during(restored, task, task), func(int) { cancel() }
	w.runContext(ctx, "backup", "restore", "--latest").want(t, 130, "devctl backup restore 20261121T115900.000Z --server cache restores the Redis servers")

	w = newWorld(t)
	w.run("backup", "restore", "--latest").want(t, 1, `there is no backup of stack "local"`, "next: devctl backup save takes one")
	w.run("backup", "restore").want(t, exitUsage, "give either the name of a backup or --latest")
}

func TestDestroyLeavesBackups(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.deps.backups = &fakeBackups{all: testBackups()}
	golden(t, "backup/destroy.txt", w.run("destroy", "--yes").want(t, 0).err)
}

// redisFile returns a Redis file with the given keys. The value of each key is the key.
func redisFile(keys ...string) string {
	file := []byte("REDIS0010")
	for _, key := range keys {
		text := string(rune(len(key))) + key
		file = append(file, "\x00"+text+text...)
	}
	file = append(file, 0xff)
	return string(binary.LittleEndian.AppendUint64(file, ^crc64.Update(^uint64(0), crc64.MakeTable(0x95ac9329ac4bc9b5), file)))
}

// TestBackupSave saves a backup on this machine and restores it from there.
func TestBackupSave(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cluster.statuses = []api.Status{testStatus()}
	w.cluster.shards = []string{redisFile("a", "b"), redisFile(), redisFile("c")}
	w.run("backup", "save").want(t, 0, "Backup 20261121T120000.000Z of stack local has 3 keys. It is in ")
	if out := w.run("backup", "list").want(t, 0).out; !strings.Contains(out, "20261121T120000.000Z  0s   3       0        3 ") {
		t.Errorf("the list is\n%s", out)
	}
	w.run("backup", "restore", "--latest").want(t, 0, "Restored backup 20261121T120000.000Z into stack local: 3 keys.")
	want := []string{"20261121T120000.000Z 0/3 false true", "20261121T120000.000Z 2/3 false true", "20261121T120000.000Z 2/3 true true"}
	if diff := cmp.Diff(want, w.cluster.keys); diff != "" {
		t.Errorf("the controllers were given (-want +got):\n%s", diff)
	}
	w.cluster.refuse = &api.Error{Status: http.StatusConflict, Message: "the stack has 3 keys"}
	w.run("backup", "restore", "--latest").want(t, 1, "the stack has 3 keys", "next: devctl destroy and devctl up empty the stack")
	w.cluster.refuse = errors.New("the connection is lost")
	w.run("backup", "restore", "20261121T120000.000Z").want(t, 1, "the connection is lost", "next: devctl backup restore 20261121T120000.000Z continues")
	w.run("backup", "restore", "other").want(t, 1, `there is no backup "other" of stack "local"`, "next: devctl backup list shows the names")

	full := w.cluster.shards
	w.cluster.shards = []string{redisFile(), redisFile(), redisFile()}
	w.deps.now = func() time.Time { return testTime.Add(time.Minute) }
	w.run("backup", "save").want(t, 1, "save a backup: there are no keys to back up")
	if out := w.run("backup", "list").want(t, 0).out; strings.Count(out, "\n") != 2 {
		t.Errorf("after an empty one the list is\n%s", out)
	}
	w.cluster.shards = full

	file := filepath.Join(w.environ["DEVCTL_HOME"], "backups", "local", "20261121T120000.000Z", "shard-1.rdb")
	if err := os.WriteFile(file, []byte(redisFile("a", "x")), 0o600); err != nil {
		t.Fatal(err)
	}
	w.cluster.refuse, w.cluster.keys = nil, nil
	w.run("backup", "restore", "--latest").want(t, 1, "shard 1 of backup 20261121T120000.000Z is damaged")
	if len(w.cluster.keys) > 0 {
		t.Errorf("keys of a damaged backup were sent: %q", w.cluster.keys)
	}

	broken := testStatus()
	broken.Redis.State = "fail"
	w.cluster.statuses = []api.Status{broken}
	w.run("backup", "save").want(t, 1, "save a backup: the Redis Cluster is not complete: state fail", "next: devctl status shows the state of Redis")
}

func TestBackupOfServers(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	st := testStatus()
	st.Endpoint.Port = 0 // there is no Redis Cluster
	w.cluster.statuses, w.cluster.shards = []api.Status{st}, []string{redisFile("a", "b")}
	w.cluster.requested = []api.RedisServer{{Name: "cache"}, {Name: "broken"}, {Name: "page", Expires: testTime}, {Name: "gone", Deleted: true}, {Name: "queue"}}
	const name = "20261121T120000.000Z"
	w.run("backup", "save").want(t, 1, "has 4 keys", "lacks the server broken (it does not run)")
	w.run("backup", "restore", name).want(t, 0, "4 keys", "lacks the server broken")
	w.run("backup", "restore", "--latest", "--server", "queue").want(t, 0, "2 keys")
	w.run("backup", "restore", "--latest", "--server", "broken").want(t, 1, "there is no backup with keys of broken")
	if diff := cmp.Diff([]string{name + " cache", name + " queue", name + " queue"}, w.cluster.restored); diff != "" {
		t.Errorf("restored (-want +got):\n%s", diff)
	}
	w.cluster.refuse = &api.Error{Status: http.StatusPreconditionFailed, Message: "it is not empty"}
	w.run("backup", "restore", name).want(t, 0, "Skipped Redis server cache", "0 keys")
	w.cluster.refuse = errors.New("the connection is lost")
	w.run("backup", "restore", name).want(t, 1, "next: devctl backup restore "+name+" --server cache --server queue continues")
}

// TestLatestBackupOfEmptyCluster has a backup that was taken for a server, after the Redis Cluster had lost its keys.
func TestLatestBackupOfEmptyCluster(t *testing.T) {
	t.Parallel()
	w, all := newWorld(t), testBackups()
	all[0].Shards = make([]backup.File, 3)
	all[0].Servers = []backup.Server{{SavedServer: api.SavedServer{Name: "cache"}, File: backup.File{Keys: 1}}}
	w.deps.backups = &fakeBackups{all: all}
	w.run("backup", "restore", "--latest").want(t, 1, "has no keys of the Redis Cluster", "next: devctl backup restore "+all[1].Name)
	if len(w.cluster.restored) > 0 {
		t.Errorf("restored %q", w.cluster.restored)
	}
}
