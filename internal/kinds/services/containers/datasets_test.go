package containers_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/containers"
)

func TestDataSets(t *testing.T) {
	t.Parallel()
	var d api.StackFacts
	d.Volumes = map[string]string{
		"my_postgres_data": api.Location("a", "disk"), "wiki": "a", "shop_postgres-id-1": "a", "cache_redis-3": "c",
	}
	d.Folders = api.Folders{{Name: "wiki", Copies: []api.FolderCopy{
		{Node: "a", Complete: true}, {Node: "b", Complete: true, Away: true}, {Node: "c"},
	}}}
	d.Postgres = []api.PostgresServer{{Name: "shop", ID: "id", Replicas: 1, Copies: []api.PostgresCopy{
		{Node: "a", State: api.CopyReplica}, {Node: "b", State: api.CopyDown},
	}}}
	d.Servers = []api.RedisServer{{Name: "cache", Replicas: 2, Primary: 2}, {Name: "gone", Deleted: true}}
	current := []api.Assignment{
		{Node: "a", Unit: "first", Service: "cache_redis", Instance: &api.Instance{Number: 1}},
		{Node: "b", Unit: "second", Service: "cache_redis", Instance: &api.Instance{Number: 2}},
		{Node: "a", Unit: "gone", Service: "gone_redis", Instance: &api.Instance{Number: 1}},
	}

	type answers struct {
		On, InSync, MustLeave []string
		Plain                 bool
	}
	got := map[string]answers{}
	for _, set := range containers.DataSets(d, current, kind.Units{"a": {"first": {Active: "active"}}}) {
		one := answers{InSync: set.InSync(), Plain: set.IsPlain()}
		for _, node := range []string{"a", "b", "c"} {
			if set.On(node) {
				one.On = append(one.On, node)
			}
			if set.MustLeave(node) {
				one.MustLeave = append(one.MustLeave, node)
			}
		}
		got[set.String()] = one
	}

	want := map[string]answers{
		"volume my_postgres_data": {On: []string{"a"}, InSync: []string{"a"}, Plain: true},
		"volume wiki":             {On: []string{"a", "b"}, InSync: []string{"a"}},
		"PostgreSQL server shop":  {On: []string{"a", "b"}, InSync: []string{"a"}, MustLeave: []string{"a", "b"}},
		"Redis server cache":      {On: []string{"a", "b", "c"}, InSync: []string{"a", "b"}, MustLeave: []string{"b"}},
		"Redis server gone":       {},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
