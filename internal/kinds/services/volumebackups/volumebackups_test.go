package volumebackups

import (
	"encoding/json"
	"fmt"
	"testing"

	"devctl/api"
)

func TestServersOnlyRunForVolumes(t *testing.T) {
	t.Parallel()
	shop := api.PostgresServer{Name: "shop", ID: "abcd2345"}
	cache := api.RedisServer{Name: "cache"}
	for name, tc := range map[string]struct {
		change func(*api.Target)
		want   int
	}{
		"only databases":      {func(*api.Target) {}, 0},
		"a first volume":      {func(d *api.Target) { d.Services[0].Volumes = []api.Volume{{Name: "data"}} }, 1},
		"a replicated volume": {func(d *api.Target) { d.Services[0].Folders = []api.Volume{{Name: "data"}} }, 1},
		"an unused volume":    {func(d *api.Target) { d.Volumes["old_data"] = "worker-1" }, 1},
		"a first import":      {func(d *api.Target) { d.VolumeJobs = true }, 1},
		"a recovery":          {func(d *api.Target) { d.Backups.Recovering = "20260131T080000.000Z" }, 1},
	} {
		d := api.Target{
			Deployment: api.Deployment{
				Nodes:    []api.Identity{{Name: "worker-1", Role: api.RoleWorker}},
				Settings: map[string]json.RawMessage{Setting: []byte("true")},
				Services: []api.Service{{Name: "web", Instances: 1}},
			},
			StackFacts: api.StackFacts{
				Postgres: []api.PostgresServer{shop},
				Volumes:  map[string]string{shop.Volume(1): "worker-1", cache.Service(): "worker-1"},
			},
		}
		tc.change(&d)
		if got := len(servers(d, nil)); got != tc.want {
			t.Errorf("%s: %d servers, want %d", name, got, tc.want)
		}
	}
}

func TestBackupsHaveUnusedVolumes(t *testing.T) {
	t.Parallel()
	shop, preview := api.PostgresServer{Name: "shop", ID: "abcd2345"}, api.Environment{Name: "pr1", ID: "x7"}
	taker := Taker{Target: api.Target{
		Deployment: api.Deployment{
			Nodes:    []api.Identity{{Name: "main-1"}},
			Disks:    map[string]api.Disk{"main-1": {ID: "new"}},
			Services: []api.Service{{Name: "web", Volumes: []api.Volume{{Name: "uploads"}}}},
		},
		StackFacts: api.StackFacts{
			Postgres: []api.PostgresServer{shop}, Environments: []api.Environment{preview},
		},
	}}
	locations := map[string]string{"lost": "main-1/old"}
	for _, name := range []string{
		"uploads", "my_postgres_data", "uploads.replaced-20260131-080000", shop.Volume(1), "cache_redis-2", preview.Scope() + "uploads",
	} {
		locations[name] = "main-1/new"
	}
	if got, want := fmt.Sprint(taker.groups(locations)), "[[uploads] [my_postgres_data]]"; got != want {
		t.Errorf("the backup has %s, want %s", got, want)
	}
}
