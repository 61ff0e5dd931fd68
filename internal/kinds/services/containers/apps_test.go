package containers

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/api/owner"
)

func TestAppObstacles(t *testing.T) {
	t.Parallel()
	web := api.Service{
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
		d := api.Target{Deployment: api.Deployment{
			Services: []api.Service{web, c.wiki}, Endpoint: api.EndpointSpec{Platform: api.PlatformServers},
		}}
		d.Apps = api.Apps{Names: []string{"wiki"}, Ports: []api.PortRange{{First: 25, Last: 25, UDP: true}}}
		if got := strings.Join(appObstacles(d), "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

// TestRollbackKeepsItsHost lets the wiki ask for the host that the shop's new release has left.
func TestRollbackKeepsItsHost(t *testing.T) {
	t.Parallel()
	at := func(name, host string) api.Service { return api.Service{Name: name, Sites: []api.Site{{Host: host}}} }
	d := api.Target{
		Deployment: api.Deployment{Services: []api.Service{at("shop-web", "new.test"), at("wiki-web", "old.test")}},
	}
	d.Apps.Names = []string{"shop", "wiki"}
	wiki := owner.Owner{App: "wiki"}
	onTrial := []api.Service{at("shop-web", "old.test")}
	const want = "the host old.test, which service shop-web of app shop keeps until its new release works"
	if got := strings.Join(Reserved(wiki, d, onTrial), "\n"); !strings.Contains(got, want) {
		t.Errorf("during the trial, the wiki gets %q", got)
	}
	if got := Reserved(owner.Owner{App: "shop"}, d, onTrial); len(got) > 0 {
		t.Errorf("the shop gets %q", got)
	}
	if got := Reserved(wiki, d, d.Services[:1]); len(got) > 0 {
		t.Errorf("after the trial, the wiki gets %q", got)
	}
}
