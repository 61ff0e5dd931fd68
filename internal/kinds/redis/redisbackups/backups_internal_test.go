package redisbackups

import (
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/rediscluster"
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

// TestNoCopyWhileSlotsMove has a slot that is half moved, so the shards and their slots are still the same.
func TestNoCopyWhileSlotsMove(t *testing.T) {
	t.Parallel()
	s := wholeState()
	s.redis.Shards, s.redis.Resharding = make([]api.ShardStatus, 3), &api.Resharding{Shards: 3, SlotsLeft: 1}
	if _, err := s.wholeShards(); err == nil || err.Error() != "the Redis Cluster is changing to 3 shards, slots left to move: 1" {
		t.Errorf("error %v", err)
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

func TestClusterState(t *testing.T) {
	t.Parallel()
	restore := func(task api.BackupTask) func(*state) { return func(s *state) { s.backups.Restore = &task } }
	for name, tc := range map[string]struct {
		change           func(*state)
		copies, restores bool
		problem          string
	}{
		"whole":                  {func(*state) {}, true, false, ""},
		"a shard is missing":     {func(s *state) { s.redis.Shards = s.redis.Shards[1:] }, false, false, ""},
		"a restore is asked for": {restore(api.BackupTask{}), true, true, ""},
		"it writes":              {restore(api.BackupTask{Writing: true}), false, true, ""},
		"it is complete":         {restore(api.BackupTask{Writing: true, Ended: noon}), true, false, ""},
		"it was refused":         {restore(api.BackupTask{Ended: noon, Problem: "the stack has 3 keys"}), true, false, ""},
		"it waits for slots": {func(s *state) {
			s.backups.Restore, s.redis.Resharding = &api.BackupTask{}, &api.Resharding{}
		}, false, false, ""},
		"it has failed": {restore(api.BackupTask{Backup: "B", Ended: noon, Writing: true, Keys: 3, Of: 7, Problem: "no room"}),
			false, false, "only 3 of 7 keys of backup B are restored: no room; `devctl backup restore B --cluster` continues"},
	} {
		s := wholeState()
		s.redis.Shards = make([]api.ShardStatus, 3)
		tc.change(&s)
		_, err := s.copyable()
		if (err == nil) != tc.copies || s.restoreDue() != tc.restores || strings.Join(s.incompleteRestores().Sentences(), "") != tc.problem {
			t.Errorf("%s: a copy gives %v, restore due: %t, problems: %q", name, err, s.restoreDue(), s.incompleteRestores().Sentences())
		}
	}
}

func TestRestoreOnlyWaitsForLiveReplicas(t *testing.T) {
	t.Parallel()
	s := wholeState()
	s.Nodes = kind.Nodes{{Identity: api.Identity{Name: "data-1"}}}
	s.Sorted = func() (api.Target, []api.Assignment) { return api.Target{Deployment: *s.Deployment}, nil }
	s.redis.Shards = []api.ShardStatus{
		{Primary: api.ShardMember{Address: "a"}, Replicas: []api.ShardMember{{Node: "data-3"}, {Node: "data-1"}}},
		{Primary: api.ShardMember{Address: "b"}, Replicas: []api.ShardMember{{Node: "data-3"}}},
	}
	if got := s.restorer(redis.Credentials{}, nil).Alone; !slices.Equal(got, []string{"b"}) {
		t.Errorf("the primaries that do not wait are %q, want b", got)
	}
}
