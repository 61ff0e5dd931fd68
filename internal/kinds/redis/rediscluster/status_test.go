package rediscluster

import (
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

func TestMembersThatBypassTheEndpoint(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		endpoint string
		direct   bool
		want     []string
	}{
		{"", true, nil},
		{"198.18.0.10", true, []string{"redis-1.service on data-1 does not send clients to the endpoint yet"}},
		{"198.18.0.10", false, nil},
	} {
		got := status(kind.View{
			Deployment: api.Deployment{Redis: api.RedisSpec{Shards: 1, Endpoint: tc.endpoint}},
			Nodes:      []api.NodeRecord{{Name: "data-1", Redis: []api.RedisInstance{{Shard: 1, Direct: tc.direct}}}},
			Values:     kind.Values{Key.String(): Observation{RedisStatus: api.RedisStatus{State: "ok", Primaries: 1}}},
		})
		// The member waits for the others to change, so it must not hold them up.
		if !slices.Equal(got.Conditions.Blocking().Sentences(), tc.want) || len(got.Lagging) > 0 {
			t.Errorf("endpoint %q, direct %v: problems %q, lags %v", tc.endpoint, tc.direct, got.Conditions.Blocking().Sentences(), got.Lagging)
		}
	}
}

func TestUnsavedNodes(t *testing.T) {
	t.Parallel()
	node := func(name string, member api.RedisInstance) api.NodeRecord {
		return api.NodeRecord{Name: name, ID: "new", Redis: []api.RedisInstance{member}}
	}
	members := []api.Assignment{{Node: "no member"}}
	for _, name := range []string{"saved", "replaced", "in memory", "full"} {
		members = append(members, api.Assignment{Node: name, Shard: 1})
	}
	got := status(kind.View{
		Deployment: api.Deployment{Redis: api.RedisSpec{Shards: 1}}, Assignments: members,
		Nodes: []api.NodeRecord{
			node("saved", api.RedisInstance{}), node("replaced", api.RedisInstance{}), node("no member", api.RedisInstance{}),
			node("in memory", api.RedisInstance{Shard: 1, Copy: api.CopyMemory}), node("full", api.RedisInstance{DiskFull: true}),
		},
		Values: kind.Values{Key.String(): Observation{Machines: map[string]string{"saved": "new", "in memory": "new", "full": "new", "replaced": "old", "no member": "old"}}},
	})
	if want := []string{"full", "replaced", "in memory"}; !slices.Equal(got.Unsaved, want) {
		t.Errorf("got %q, want %q", got.Unsaved, want)
	}
}

func TestMembersThatShareAPort(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		members int
		want    []string
	}{
		"the leader can give it one": {4, []string{"redis-1.service on data-1 does not have its own port at the endpoint yet"}},
		"more members than ports":    {5, nil},
	} {
		got := bypassing(kind.View{
			Deployment:  api.Deployment{Redis: api.RedisSpec{Shards: 1, Endpoint: "198.18.0.10"}},
			Nodes:       []api.NodeRecord{{Name: "data-1", Redis: []api.RedisInstance{{Shard: 1, SharedPort: true}}}},
			Assignments: slices.Repeat([]api.Assignment{{Shard: 1}}, tc.members),
		})
		if !slices.Equal(got.Blocking().Sentences(), tc.want) {
			t.Errorf("%s: got %q", name, got.Blocking().Sentences())
		}
	}
}
