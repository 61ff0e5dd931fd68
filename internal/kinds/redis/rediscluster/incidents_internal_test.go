package rediscluster

import (
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/redis"
)

func TestOnlyFailoversAreIncidents(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		fails bool
		notes int
	}{
		"handovers": {},
		"failovers": {fails: true, notes: 1},
	} {
		var log incidentLog
		var all map[int]redis.Incidents
		now := time.Now()
		see := func(primary string, serves bool) {
			shard := api.ShardStatus{Primary: api.ShardMember{Address: primary, InSync: serves}}
			all = log.update(t.Context(), api.RedisStatus{Shards: []api.ShardStatus{shard}}, redis.Credentials{}, now)
		}
		for _, primary := range []string{"a", "b", "a", "b", "a"} {
			see(primary, true)
			see(primary, !tt.fails)
		}
		if notes := all[1].Conditions("", "shard 1", now); len(notes) != tt.notes {
			t.Errorf("%s: the notes are %q", name, notes)
		}
	}
}
