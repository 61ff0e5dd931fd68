package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

func hasValkey(d *api.Target) { d.Images.Others = "localhost/devctl/valkey:1" }

func onValkey(d *api.Target) {
	hasValkey(d)
	d.Redis.Engine = api.EngineValkey
}

func TestOnlyItsUsersGetValkey(t *testing.T) {
	t.Parallel()
	builds := func(d api.Target) bool {
		return slices.ContainsFunc(kinds.Images(d.Deployment), func(i kind.Image) bool { return i.Name == "valkey" })
	}
	plain := deployment(2, 3, 3, 1)
	if builds(plain) || !builds(with(plain, func(d *api.Target) { d.Redis.Engine = api.EngineValkey })) {
		t.Error("the image does not follow the engine")
	}
}

func TestEngineObstacles(t *testing.T) {
	t.Parallel()
	redis := deployment(2, 4, 3, 1)
	valkey := with(redis, onValkey)
	larger := with(valkey, func(d *api.Target) { d.Redis.Shards = 4 })
	server := with(redis, func(d *api.Target) { d.Servers = []api.RedisServer{{Name: "a", Engine: api.EngineValkey}} })
	for _, c := range []struct {
		from, to api.Target
		want     string
	}{
		{redis, valkey, ""},
		{valkey, larger, ""},
		{valkey, redis, "cannot change back"},
		{redis, larger, "at the same time"},
		{redis, with(valkey, func(d *api.Target) { d.Images.Others = "" }), "no Valkey yet"},
		{with(server, hasValkey), server, "would lose Valkey"},
	} {
		wantObstacle(t, c.to, apply(nil, Assignments(c.from, nil)), c.want)
	}
}

func wantObstacle(t *testing.T, d api.Target, current []api.Assignment, want string) {
	t.Helper()
	if got := strings.Join(Obstacles(d, current), "; "); !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("the obstacles are %q, want %q", got, want)
	}
}

// TestStrandedReplica has a replica with Redis that needs a new copy. It only gets one from a primary with Redis.
func TestStrandedReplica(t *testing.T) {
	t.Parallel()
	redis := deployment(1, 2, 1, 1)
	valkey := with(redis, onValkey)
	current := apply(nil, Assignments(redis, nil))
	for _, want := range [][]string{nil, {"put redis-1 data-2"}} {
		now := healthy(current)
		now.Lagging = []string{api.ServiceRedis}
		now.Records = kind.Nodes{
			{Name: "data-1", Redis: []api.RedisInstance{{Shard: 1, Slots: 16384}}},
			{Name: "data-2", Redis: []api.RedisInstance{{Shard: 1}}},
		}
		ops := Assignments(valkey, current)
		if diff := cmp.Diff(want, short(Next(ops, current, now))); diff != "" {
			t.Errorf("next (-want +got):\n%s", diff)
		}
		current = apply(current, ops[:1])
	}
}

func TestPrimaryGetsValkeyLast(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"", "s3://bucket/images"} {
		for _, primary := range []int{1, 2, 3} {
			d := with(running(3), hasValkey)
			d.Images.Source = source
			d.Servers = []api.RedisServer{{Name: "queue", Port: 30000, Replicas: 2, Primary: primary}}
			current := apply(nil, Assignments(d, nil))
			d.Servers[0].Engine = api.EngineValkey
			var order []int
			for range 10 {
				ops := Assignments(d, current)
				for i := range ops { // the test's nodes have no disks to wait for
					if ops[i].Assignment.Instance == nil {
						ops[i].Assignment.Needs = ""
					}
				}
				for _, op := range Next(ops, current, healthy(current)) {
					if current = apply(current, []Operation{op}); op.Assignment.Instance != nil {
						order = append(order, op.Assignment.Instance.Number)
					}
				}
			}
			if left := short(Assignments(d, current)); len(order) != 3 || order[2] != primary || len(left) > 0 {
				t.Errorf("from %q with primary %d: the order is %v, and %v is left", source, primary, order, left)
			}
		}
	}
}
