package planner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

func TestObstacles(t *testing.T) {
	t.Parallel()
	base := deployment(2, 3, 3, 1)
	current := apply(nil, Assignments(base, nil))
	shrunk := func(slots ...int) api.Target { // with 10 KiB in each slot
		return with(base, func(d *api.Target) {
			d.Redis.MaxMemory, d.ShardUses = 62<<20, map[int]api.ShardUse{}
			for i, n := range slots {
				d.ShardUses[i+1] = api.ShardUse{Slots: n, Data: int64(n) * 10 << 10, Used: int64(n)*10<<10 + 2<<20}
			}
		})
	}
	cases := map[string]struct {
		d       api.Target
		current []api.Assignment
		want    []string
	}{
		"the first deployment":   {base, nil, nil},
		"the same again":         {base, current, nil},
		"nodes and replicas":     {deployment(3, 5, 3, 2), current, nil},
		"one node less":          {with(base, without("data-2")), current, nil},
		"more shards":            {deployment(2, 4, 4, 1), current, nil},
		"no shards":              {deployment(2, 3, 0, 1), current, []string{"the number of Redis shards cannot change from 3 to 0: this would delete all keys"}},
		"fewer shards and nodes": {base, apply(nil, Assignments(deployment(2, 6, 6, 1), nil)), nil},
		"fewer shards that fit":  {shrunk(4096, 4096, 4096, 4096), current, nil},
		"the same, half done":    {shrunk(5461, 4779, 4096, 2048), current, nil},
		"fewer shards that do not fit": {with(shrunk(4096, 4096, 4096, 4096), func(d *api.Target) { d.Redis.MaxMemory = 60 << 20 }), current, []string{
			"the Redis data does not fit into 3 shards of 60 MiB (raise devctl:redis.maxmemory to 62 MiB, or delete keys first)",
		}},
		"memory that is just enough": {with(base, func(d *api.Target) { d.Redis.MaxMemory, d.ShardData = 8<<20, 8<<20 }), current, nil},
		"less memory than data": {with(base, func(d *api.Target) { d.Redis.MaxMemory, d.ShardData = 8<<20, 8<<20+1 }), current, []string{
			"a Redis shard uses 9 MiB, which does not fit into a maxmemory of 8 MiB (delete keys first)",
		}},
		"the volume of a future replica": {with(running(2, withVolume(service("db", 1), "shop_redis-2")), func(d *api.Target) {
			d.Servers = []api.RedisServer{{Name: "shop"}}
		}), nil, []string{"a service uses the volume shop_redis-2, and this name belongs to Redis server shop"}},
		"too many singletons": {with(base, func(d *api.Target) {
			for i := range api.MaxSingletons + 1 {
				d.Services = append(d.Services, api.Service{Name: fmt.Sprint("s", i), Singleton: true})
			}
		}), nil, []string{"33 services are singletons, must be at most 32"}},
		"a large file": {with(base, func(d *api.Target) {
			d.Services = []api.Service{{Name: "db"}, {Name: "web", Files: []api.File{{Content: strings.Repeat("a", 600<<10)}}}}
		}), nil, []string{"the services have 600 KiB of settings and files, must be at most 512 KiB: copy large files into the images, first those of web"}},
		"many copies of a file": {with(base, func(d *api.Target) {
			d.Services = []api.Service{{Name: "web", Instances: 100, Files: []api.File{{Content: strings.Repeat("a", 100<<10-150)}}}}
		}), nil, []string{"all instances together have 9996 KiB of settings and files, must be at most 8192 KiB: copy large files into the images, first those of web"}},
		"two nodes less": {deployment(2, 1, 3, 1), current, []string{
			"Redis shard 2 would lose all of its members (on data-2, data-3)",
		}},
		"a new volume joins two workers": {with(running(2, withVolume(service("app", 1), "a", "new"), withVolume(service("db", 1), "new", "b")), func(d *api.Target) {
			d.Volumes = map[string]string{"a": "worker-1", "b": "worker-2"}
		}), nil, []string{"db needs volume new on worker-1 and volume b on worker-2"}},
		"volumes": {with(running(2, withVolume(service("db", 1), "a", "b"), withVolume(service("web", 1), "c", "new")), func(d *api.Target) {
			d.Redis.Shards = 3
			d.Volumes = map[string]string{"a": "worker-1", "b": "worker-2", "c": "worker-3"}
		}), nil, []string{
			"db needs volume a on worker-1 and volume b on worker-2",
			"web needs volume c, which is on worker-3, and that would leave the stack",
		}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if diff := cmp.Diff(tc.want, Obstacles(tc.d, tc.current)); diff != "" {
				t.Error(diff)
			}
		})
	}
}
