package status_test

import (
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
)

func TestLastCopies(t *testing.T) {
	t.Parallel()
	lone := api.ShardStatus{Slots: "0-16383", Primary: api.ShardMember{InSync: true}}
	for name, c := range map[string]struct {
		change func(*state.State)
		want   []string
	}{
		"it needs no replica": {change: func(s *state.State) { withPostgres(s, api.CopyPrimary) }},
		"one is in sync":      {change: func(s *state.State) { withPostgres(s, api.CopyPrimary, api.CopyReplica) }},
		"it is not": {
			change: func(s *state.State) { withPostgres(s, api.CopyPrimary, "") },
			want:   []string{"PostgreSQL server shop has no replica in sync"},
		},
		"a shard has none": {
			change: func(s *state.State) {
				controllertest.See(s, api.RedisStatus{State: "ok", Shards: []api.ShardStatus{lone}})
			},
			want: []string{"shard 1 of the Redis Cluster has no replica in sync"},
		},
	} {
		s, now := serving(), time.Now()
		c.change(&s)
		st := status.WithVerdict(status.Of(s, "test", now), s, now, nil)
		if got := st.Conditions.With(api.CodeNoReplica).Sentences(); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
