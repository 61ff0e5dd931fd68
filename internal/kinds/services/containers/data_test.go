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
		{"wiki", Data{Kind: Database, Name: "shop"}, project},
		{"wiki", Data{Kind: Database, Name: "shop/shop"}, project},
		{"wiki", Data{Kind: Database, Name: "shop/wiki"}, ""},
		{"wiki", Data{Kind: Database, Name: "shop/unused"}, ""},
		{"wiki", Data{Kind: PostgresServer, Name: "shop"}, project},
		{"wiki", Data{Kind: RedisServer, Name: "cache"}, project},
		{"wiki", Data{Kind: RedisServer, Name: ""}, ""},
		{"wiki", Data{Kind: RedisCluster}, "the stack's owner"},
		{"tool", Data{Kind: RedisServer, Name: "cache"}, ""},
		{"tool", Data{Kind: Database, Name: "shop"}, ""},
		{"tool", Data{Kind: PostgresServer, Name: "shop"}, wiki},
		{"", Data{Kind: Database, Name: "shop/wiki"}, ""},
	} {
		if got := tc.data.OtherOwner(d, tc.app); got != tc.want {
			t.Errorf("for %q, the %s belongs to %q, want %q", tc.app, tc.data, got, tc.want)
		}
	}
}
