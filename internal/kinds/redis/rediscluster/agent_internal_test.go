package rediscluster

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

func TestFullDisk(t *testing.T) {
	t.Parallel()
	for folder, want := range map[string]bool{
		t.TempDir():                        false,
		"/proc":                            true, // it never has free space
		filepath.Join(t.TempDir(), "none"): false,
	} {
		if got := full(folder); got != want {
			t.Errorf("%s is full: %v, want %v", folder, got, want)
		}
	}
}

func TestKnownInstances(t *testing.T) {
	t.Parallel()
	primary, replica := api.RedisInstance{Shard: 1, Role: "primary"}, api.RedisInstance{Shard: 2, Role: "replica"}
	type look struct {
		shards []int
		found  []api.RedisInstance
		want   []api.RedisInstance
	}
	for _, tc := range []struct {
		name  string
		looks []look
	}{
		{"sorted by shard", []look{{[]int{1, 2}, []api.RedisInstance{replica, primary}, []api.RedisInstance{primary, replica}}}},
		{"never seen", []look{{[]int{1}, nil, nil}}},
		{"missed twice, then gone", []look{
			{[]int{1, 2}, []api.RedisInstance{primary, replica}, []api.RedisInstance{primary, replica}},
			{[]int{1, 2}, []api.RedisInstance{replica}, []api.RedisInstance{primary, replica}},
			{[]int{1, 2}, []api.RedisInstance{replica}, []api.RedisInstance{primary, replica}},
			{[]int{1, 2}, []api.RedisInstance{replica}, []api.RedisInstance{replica}},
		}},
		{"seen again in between", []look{
			{[]int{1}, []api.RedisInstance{primary}, []api.RedisInstance{primary}},
			{[]int{1}, nil, []api.RedisInstance{primary}},
			{[]int{1}, []api.RedisInstance{primary}, []api.RedisInstance{primary}},
			{[]int{1}, nil, []api.RedisInstance{primary}},
			{[]int{1}, nil, []api.RedisInstance{primary}},
			{[]int{1}, nil, nil},
		}},
		{"not assigned any more", []look{
			{[]int{1}, []api.RedisInstance{primary}, []api.RedisInstance{primary}},
			{nil, nil, nil},
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			var s knownInstances
			for i, l := range tc.looks {
				found := map[int]api.RedisInstance{}
				for _, r := range l.found {
					found[r.Shard] = r
				}
				if d := cmp.Diff(l.want, s.update(l.shards, found)); d != "" {
					t.Errorf("look %d (-want +got):\n%s", i+1, d)
				}
			}
		})
	}
}

func TestReport(t *testing.T) {
	t.Parallel()
	var before []api.RedisInstance
	for _, step := range []struct {
		name        string
		now         []api.RedisInstance
		news, moves bool
	}{
		{"none", nil, false, false},
		{"a replica copies", []api.RedisInstance{{Shard: 1, Role: "replica", State: "ok", Offset: 1}}, true, true},
		{"its offset moves", []api.RedisInstance{{Shard: 1, Role: "replica", State: "ok", Offset: 2}}, false, true},
		{"it is in sync", []api.RedisInstance{{Shard: 1, Role: "replica", State: "ok", LinkUp: true}}, true, false},
		{"it is promoted", []api.RedisInstance{{Shard: 1, Role: "primary", State: "ok"}}, true, false},
		{"the cluster fails", []api.RedisInstance{{Shard: 1, Role: "primary", State: "fail"}}, true, true},
	} {
		r := report(before, step.now)
		before = step.now
		if r.News != step.news || r.Moves != step.moves {
			t.Errorf("%s: news %v, moves %v, want %v, %v", step.name, r.News, r.Moves, step.news, step.moves)
		}
		var got api.NodeRecord
		if r.Fill(&got); !cmp.Equal(api.NodeRecord{Redis: step.now}, got) {
			t.Errorf("%s: the record has %+v", step.name, got)
		}
	}
}
