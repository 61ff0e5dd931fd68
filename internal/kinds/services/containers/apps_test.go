package containers

import (
	"strings"
	"testing"

	"devctl/api"
)

func TestAppObstacles(t *testing.T) {
	t.Parallel()
	owner := api.Service{
		Name: "web", Sites: []api.Site{{Host: "shop.test"}}, Postgres: "shop", Ports: []api.ServicePort{{Target: 1, Published: 25}},
		Volumes: []api.Volume{{Name: "files"}}, Claims: api.Claims{Secrets: []string{"key"}}, ServerLink: api.ServerLink{Server: "cache"},
	}
	shares := func(names ...string) api.Claims { return api.Claims{Shares: names} }
	for _, c := range []struct {
		wiki api.Service
		want string
	}{
		{api.Service{Sites: []api.Site{{Host: "wiki.test"}}, Postgres: "shop/wiki", UDP: []api.ServicePort{{Target: 1, Published: 25}}}, ""},
		{api.Service{Sites: []api.Site{{Host: "shop.test", Path: "/wiki"}}}, "service web of the stack's owner and service wiki-web of app wiki both have the host shop.test"},
		{api.Service{Postgres: "shop/shop"}, "the database shop (choose another name, or write `shares: [shop]`"},
		{api.Service{ServerLink: api.ServerLink{Server: "cache"}}, "the Redis server cache"},
		{api.Service{Volumes: []api.Volume{{Name: "files"}}}, "the volume files"},
		{api.Service{Claims: api.Claims{Secrets: []string{"key"}}}, "the generated secret key"},
		{api.Service{Postgres: "shop", Volumes: []api.Volume{{Name: "files"}}, Claims: shares("shop", "files")}, ""},
		{api.Service{Ports: []api.ServicePort{{Target: 2, Published: 25}}, Claims: shares("25")}, "the port 25 (choose another one)"},
		{api.Service{Ports: []api.ServicePort{{Target: 2, Published: 26}}}, "the stack's owner must have 26 in devctl:appPorts"},
	} {
		c.wiki.Name = "wiki-web"
		d := api.Deployment{Services: []api.Service{owner, c.wiki}, Endpoint: api.EndpointSpec{Platform: api.PlatformServers}}
		d.Apps = api.Apps{Names: []string{"wiki"}, Ports: []api.PortRange{{First: 25, Last: 25, UDP: true}}}
		if got := strings.Join(appObstacles(d), "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
