package containers

import (
	"testing"

	"devctl/api"
)

func TestOtherOwnerOfData(t *testing.T) {
	t.Parallel()
	cache := api.ServerLink{Server: "cache"}
	d := api.Deployment{
		Apps: api.Apps{Names: []string{"wiki", "tool"}},
		Services: []api.Service{
			{Name: "web", Postgres: "shop", ServerLink: cache},
			{Name: "wiki-web", Postgres: "shop/wiki"},
			{Name: "tool-web", ServerLink: cache, Claims: api.Claims{Shares: []string{"cache", "shop"}}},
		},
	}
	const project, wiki = "the stack's owner (service web)", "app wiki (service wiki-web)"
	for _, tc := range []struct {
		app  string
		data Data
		want string
	}{
		{"wiki", Data{Database, "shop"}, project},
		{"wiki", Data{Database, "shop/shop"}, project},
		{"wiki", Data{Database, "shop/wiki"}, ""},
		{"wiki", Data{Database, "shop/unused"}, ""},
		{"wiki", Data{PostgresServer, "shop"}, project},
		{"wiki", Data{RedisServer, "cache"}, project},
		{"wiki", Data{RedisServer, ""}, ""},
		{"wiki", Data{Kind: RedisCluster}, "the stack's owner"},
		{"tool", Data{RedisServer, "cache"}, ""},
		{"tool", Data{Database, "shop"}, ""},
		{"tool", Data{PostgresServer, "shop"}, wiki},
		{"", Data{Database, "shop/wiki"}, ""},
	} {
		if got := tc.data.OtherOwner(d, tc.app); got != tc.want {
			t.Errorf("for %q, the %s belongs to %q, want %q", tc.app, tc.data, got, tc.want)
		}
	}
}
