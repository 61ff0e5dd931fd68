package balancer

import (
	"testing"

	"devctl/api"
	"devctl/internal/proxy/haproxy"
)

func TestPrimaryWithoutSlots(t *testing.T) {
	t.Parallel()
	placed := api.Placement{Redis: []api.RedisPlace{member("data-1", 4, "198.18.0.101:7104"), member("data-2", 4, "198.18.0.102:7104")}}
	for other, want := range map[api.RedisInstance]bool{
		{Shard: 4, Role: "replica", PrimaryID: "new"}:  true,
		{Shard: 4, Role: "replica", PrimaryID: "lost"}: false,
		{Shard: 4, Role: "primary"}:                    false,
		{}:                                             false,
	} {
		nodes := []api.NodeRecord{
			{Name: "data-1", Redis: []api.RedisInstance{{Shard: 4, Role: "primary", NodeID: "new", State: "ok"}}},
			{Name: "data-2", Redis: []api.RedisInstance{other}},
		}
		if got := leads(placed.Redis[0], placed, nodes); got != want {
			t.Errorf("next to %+v, it gets clients: %v", other, got)
		}
	}
}

func TestServesShards(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		wanted, assigned, ports, up int
		want                        bool
	}{{4, 4, 4, 4, true}, {4, 4, 3, 4, false}, {4, 4, 4, 3, false}, {3, 4, 4, 4, true}, {3, 4, 3, 4, false}} {
		loaded := haproxy.Files(api.BalancerSpec{Port: 7010, Shards: tc.ports}, api.Identity{})[0].Content
		n := api.NodeRecord{LoadBalancer: &api.LoadBalancer{Up: tc.up, Config: haproxy.ConfigID(loaded)}}
		d := api.Deployment{Balancer: api.BalancerSpec{Port: 7010, Shards: tc.wanted}}
		if got := ServesShards(n, d, []api.Assignment{{Shard: tc.assigned}}); got != tc.want {
			t.Errorf("%+v: %v", tc, got)
		}
	}
}
