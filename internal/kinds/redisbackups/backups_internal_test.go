package redisbackups

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/rediscluster"
	"devctl/internal/redis"
)

var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

// wholeState returns a stack whose Redis Cluster serves all slots.
func wholeState() state {
	return state{
		State: kind.State{Deployment: &api.Deployment{Redis: api.RedisSpec{Shards: 3}}},
		redis: api.RedisStatus{State: "ok", SlotsAssigned: rediscluster.Slots},
	}
}

// TestBackupIsNotRepeated has a leader that stopped after a backup and before recording it.
func TestBackupIsNotRepeated(t *testing.T) {
	t.Parallel()
	store := backup.Dir(t.TempDir())
	want := backup.Info{Name: backup.Name(noon), Time: noon}
	if err := os.Mkdir(filepath.Join(string(store), backup.InfoDir), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := store.Finish(t.Context(), want); err != nil {
		t.Fatal(err)
	}
	l := &leader{}
	l.Backups = func(*api.Deployment) backup.Place { return store }
	got, err := l.backUp(t.Context(), wholeState(), api.BackupTask{Backup: want.Name})
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("error %v, the backup is (-want +got):\n%s", err, diff)
	}
}

func TestStuck(t *testing.T) {
	t.Parallel()
	type try struct {
		task, keys int // the task started at that minute
		at         time.Duration
		want       bool
	}
	for name, tries := range map[string][]try{
		"the first try took long":  {{0, 0, time.Hour, false}, {0, 0, time.Hour + time.Minute, false}, {0, 0, time.Hour + 3*time.Minute, true}},
		"each gets further":        {{0, 0, 0, false}, {0, 5, 3 * time.Minute, false}, {0, 6, 6 * time.Minute, false}},
		"none gets as far":         {{0, 5, 0, false}, {0, 4, 3 * time.Minute, true}},
		"another task comes after": {{0, 5, 0, false}, {1, 0, 3 * time.Minute, false}},
	} {
		var s stuck
		for i, try := range tries {
			task := api.BackupTask{Begun: noon.Add(time.Duration(try.task) * time.Minute), Keys: int64(try.keys)}
			if got := s.fail(task, noon.Add(try.at)); got != try.want {
				t.Errorf("%s: try %d: %v, want %v", name, i+1, got, try.want)
			}
		}
	}
}

func TestBackupWork(t *testing.T) {
	t.Parallel()
	ended := noon.Add(-time.Hour)
	partial := api.BackupStatus{Checked: ended, LacksCluster: true}
	for name, tc := range map[string]struct {
		change func(*state)
		want   work
	}{
		"never checked":           {func(*state) {}, scheduleBackup},
		"checked an hour ago":     {func(s *state) { s.backups.Checked = ended }, nothing},
		"checked long ago":        {func(s *state) { s.backups.Checked = noon.Add(-6 * time.Hour) }, scheduleBackup},
		"checked by a fast clock": {func(s *state) { s.backups.Checked = noon.Add(time.Hour) }, scheduleBackup},
		"checked a moment ahead":  {func(s *state) { s.backups.Checked = noon.Add(time.Second) }, nothing},
		"failed by a fast clock":  {func(s *state) { s.backups.Backup = &api.BackupTask{Ended: noon.Add(time.Hour), Problem: "no room"} }, scheduleBackup},
		"only by hand":            {func(s *state) { s.Deployment.Backups.Minutes = 0 }, nothing},
		"nothing is deployed":     {func(s *state) { s.Deployment = nil }, nothing},
		"a shard is missing":      {func(s *state) { s.redis.Shards = s.redis.Shards[1:] }, nothing},
		"asked for":               {func(s *state) { s.backups.Backup = &api.BackupTask{Begun: ended} }, takeBackup},
		"asked for, slots move": {func(s *state) {
			s.backups.Backup, s.redis.Resharding = &api.BackupTask{Begun: ended}, &api.Resharding{}
		}, takeBackup},
		"due, slots move":           {func(s *state) { s.redis.Resharding = &api.Resharding{} }, scheduleBackup},
		"a restore waits for slots": {func(s *state) { s.backups.Restore, s.redis.Resharding = &api.BackupTask{}, &api.Resharding{} }, scheduleBackup},
		"slots have moved":          {func(s *state) { s.backups = partial }, scheduleBackup},
		"slots still move":          {func(s *state) { s.backups, s.redis.Resharding = partial, &api.Resharding{} }, nothing},
		"a restore is asked for":    {func(s *state) { s.backups.Backup, s.backups.Restore = &api.BackupTask{}, &api.BackupTask{} }, restoreBackup},
		"half restored": {func(s *state) {
			s.backups.Restore = &api.BackupTask{Ended: ended, Writing: true, Problem: "the disk is gone"}
		}, nothing},
		"asked for, half restored": {func(s *state) {
			s.backups.Backup = &api.BackupTask{Begun: ended}
			s.backups.Restore = &api.BackupTask{Ended: ended, Writing: true, Problem: "the disk is gone"}
		}, nothing},
		"restored":            {func(s *state) { s.backups.Restore = &api.BackupTask{Ended: ended, Writing: true} }, scheduleBackup},
		"failed a minute ago": {func(s *state) { s.backups.Backup = &api.BackupTask{Ended: noon.Add(-time.Minute), Problem: "no room"} }, nothing},
		"failed an hour ago":  {func(s *state) { s.backups.Backup = &api.BackupTask{Ended: ended, Problem: "no room"} }, scheduleBackup},
	} {
		s := wholeState()
		s.Deployment.Backups = api.BackupSpec{Minutes: 360, Keep: 28}
		s.redis.Shards = make([]api.ShardStatus, 3)
		tc.change(&s)
		if got := s.backupWork(noon); got != tc.want {
			t.Errorf("%s: %v, want %v", name, got, tc.want)
		}
	}
}

// TestNoCopyWhileSlotsMove has a slot that is half moved, so the shards and their slots are still the same.
func TestNoCopyWhileSlotsMove(t *testing.T) {
	t.Parallel()
	s := wholeState()
	s.redis.Shards, s.redis.Resharding = make([]api.ShardStatus, 3), &api.Resharding{Shards: 3, SlotsLeft: 1}
	if _, err := s.wholeShards(); err == nil || err.Error() != "the Redis Cluster is changing to 3 shards, slots left to move: 1" {
		t.Errorf("error %v", err)
	}
}

// TestFailedBackup checks that a failed backup stays a problem until another one is complete.
func TestFailedBackup(t *testing.T) {
	t.Parallel()
	l := &leader{Leader: kind.Leader{Now: time.Now}}
	b := api.BackupStatus{Backup: &api.BackupTask{Backup: "B", Begun: noon}}
	l.concludeBackup(&b, "B", backup.Info{}, noon, errors.New("a primary is away"))
	if b.BackupProblem != "" || !b.Backup.Running() {
		t.Errorf("after the first attempt the problem is %q, the task %+v", b.BackupProblem, b.Backup)
	}
	l.concludeBackup(&b, "B", backup.Info{}, noon, final{errors.New("no room")})
	b.Backup = &api.BackupTask{Backup: "C", Begun: noon.Add(time.Hour)}
	l.concludeBackup(&b, "C", backup.Info{}, noon, errors.New("a primary is away"))
	if b.BackupProblem != "backup B failed: no room" {
		t.Errorf("while it tries again the problem is %q", b.BackupProblem)
	}
	l.concludeBackup(&b, "C", backup.Info{}, noon, nil)
	if b.BackupProblem != "" {
		t.Errorf("after a complete backup the problem is %q", b.BackupProblem)
	}
}

// TestSource checks which member a backup is copied from.
func TestSource(t *testing.T) {
	t.Parallel()
	primary, behind, synced := api.ShardMember{Address: "primary"}, api.ShardMember{Address: "behind"}, api.ShardMember{Address: "in sync", InSync: true}
	stalled := api.ShardMember{Address: "stalled", InSync: true}
	info := func(address string) (redis.Fields, error) {
		offsets := map[string]string{"primary": "100", "behind": "100", "in sync": "120", "stalled": "99"}
		return redis.Fields{"master_repl_offset": offsets[address]}, nil
	}
	for want, replicas := range map[string][]api.ShardMember{"in sync": {behind, stalled, synced}, "primary": {behind, stalled}} {
		if got := source(api.ShardStatus{Primary: primary, Replicas: replicas}, info); got != want {
			t.Errorf("with the replicas %+v the source is %s, want %s", replicas, got, want)
		}
	}
}

func TestBackupProblems(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		backups api.BackupStatus
		want    string
	}{
		"nothing yet": {api.BackupStatus{}, ""},
		"in time":     {api.BackupStatus{Checked: noon.Add(-8 * time.Hour)}, ""},
		"late": {api.BackupStatus{Checked: noon.Add(-10 * time.Hour)},
			"the last backup is 10h0m0s old, and one is due every 6h0m0s: the Redis Cluster is incomplete: state fail, 16384 of 16384 slots served"},
		"failed": {api.BackupStatus{Checked: noon.Add(-10 * time.Hour), BackupProblem: "backup B failed: no room"},
			"backup B failed: no room; `devctl backup create` tries again"},
		"not failed yet": {api.BackupStatus{Backup: &api.BackupTask{Backup: "B", Problem: "no room"}}, ""},
		"half restored": {api.BackupStatus{Restore: &api.BackupTask{Backup: "B", Ended: noon, Writing: true, Keys: 3, Of: 7, Problem: "no room"}},
			"only 3 of 7 keys of backup B are restored: no room; `devctl backup restore B` continues"},
		"restore refused": {api.BackupStatus{Restore: &api.BackupTask{Backup: "B", Ended: noon, Problem: "the stack has 3 keys"}}, ""},
	} {
		s := wholeState()
		s.Deployment.Backups = api.BackupSpec{Minutes: 360, Keep: 28}
		s.redis.State = "fail"
		s.backups = tc.backups
		if got := strings.Join(s.backupProblems(noon), "\n"); got != tc.want {
			t.Errorf("%s: the problems are %q, want %q", name, got, tc.want)
		}
	}
}

func TestNoBackupDuringARecovery(t *testing.T) {
	t.Parallel()
	for recovering, want := range map[string]work{"": scheduleBackup, backup.Name(noon): nothing} {
		s := state{State: kind.State{Deployment: &api.Deployment{Backups: api.BackupSpec{Minutes: 1, Recovering: recovering}}}}
		if got := s.backupWork(noon); got != want {
			t.Errorf("while recovering from %q: %v, want %v", recovering, got, want)
		}
	}
}
