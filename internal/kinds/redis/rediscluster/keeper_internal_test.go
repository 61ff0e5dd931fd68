package rediscluster

import (
	"context"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/internal/redis/cluster"
)

// The leader hurries when a shard fails, but not for as long as it stays down.
func TestHurryAfterFailure(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		before, now string
		want        bool
	}{
		{"ok", "ok", false},
		{"ok", "fail", true},
		{"fail", "fail", false},
	} {
		d := api.Target{Deployment: api.Deployment{Nodes: []api.Identity{{Name: "data-1", Address: "198.18.0.101"}}}}
		s := kind.State{Deployment: &d.Deployment, Values: kind.Values{}}
		s.Sorted = func() (api.Target, []api.Assignment) { return d, []api.Assignment{{Node: "data-1", Shard: 1}} }
		Key.Set(s.Values, Observation{RedisStatus: api.RedisStatus{State: tt.before}})

		hurried := false
		l := kind.Leader{Hurry: func() { hurried = true }}
		l.Secret = func(context.Context, string) (string, error) { return "password", nil }
		l.Publish = func(context.Context, string, any) error { return nil }
		k := Keeper(func(
			context.Context, api.RedisSpec, []cluster.Member, redis.Credentials, func(context.Context) error,
		) (api.RedisStatus, []string, error) {
			return api.RedisStatus{State: tt.now}, nil, nil
		})
		if _, err := k.Pass(t.Context(), l, s); err != nil || hurried != tt.want {
			t.Errorf("from %s to %s, the leader hurries: %v, want %v (%v)", tt.before, tt.now, hurried, tt.want, err)
		}
	}
}
