package maintenancemode

import (
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

func stack() api.Deployment {
	service := func(name string, hosts ...string) api.Service {
		s := api.Service{Name: name}
		for _, host := range hosts {
			s.Sites = append(s.Sites, api.Site{Host: host})
		}
		return s
	}
	preview := service("preview", "pr1.test")
	preview.OfEnvironment = "pr1"
	return api.Deployment{
		Apps:     api.Apps{Names: []string{"wiki"}},
		Services: []api.Service{service("shop", "shop.test", "shared.test"), service("wiki-web", "wiki.test", "shared.test"), preview},
	}
}

func TestRequests(t *testing.T) {
	t.Parallel()
	type request struct {
		app   string
		on    bool
		hosts []string
	}
	allOn := request{on: true}
	for name, tc := range map[string]struct {
		requests []request
		want     string // after a deployment has added new.test
	}{
		"all":                    {[]request{allOn}, "new.test shared.test shop.test wiki.test"},
		"one":                    {[]request{{on: true, hosts: []string{"shop.test"}}}, "shop.test"},
		"an environment":         {[]request{{on: true, hosts: []string{"pr1.test"}}}, "pr1.test"},
		"an app":                 {[]request{{app: "wiki", on: true}}, "wiki.test"},
		"all but one":            {[]request{allOn, {hosts: []string{"shop.test"}}}, "shared.test wiki.test"},
		"all off":                {[]request{allOn, {app: "wiki", on: true}, {on: true, hosts: []string{"pr1.test"}}, {}}, ""},
		"an app opens its hosts": {[]request{allOn, {app: "wiki"}}, "shared.test shop.test"},
	} {
		d := stack()
		var all pages
		for _, r := range tc.requests {
			all, _ = all.after(d, r.app, api.MaintenanceModeRequest{On: r.on, Hosts: r.hosts})
		}
		d.Services = append(d.Services, api.Service{Name: "new", Sites: []api.Site{{Host: "new.test"}}})
		if got := strings.Join(hostsIn(all.byHost(d)), " "); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestCheck(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		app     string
		req     api.MaintenanceModeRequest
		refused bool
	}{
		"an app's host, by the owner": {req: api.MaintenanceModeRequest{On: true, Hosts: []string{"wiki.test"}}},
		"off without hosts":           {app: "other"},
		"on without hosts":            {app: "other", req: api.MaintenanceModeRequest{On: true}, refused: true},
		"an unknown host":             {req: api.MaintenanceModeRequest{Hosts: []string{"typo.test"}}, refused: true},
		"a shared host, by an app":    {app: "wiki", req: api.MaintenanceModeRequest{Hosts: []string{"shared.test"}}, refused: true},
		"the longest message":         {req: api.MaintenanceModeRequest{On: true, Message: strings.Repeat("ü", maxMessage)}},
		"a longer one":                {req: api.MaintenanceModeRequest{On: true, Message: strings.Repeat("x", maxMessage+1)}, refused: true},
		"an invalid hash":             {req: api.MaintenanceModeRequest{On: true, KeyHash: "a b"}, refused: true},
	} {
		if err := check(tc.req, hostsOf(stack(), tc.app)); (err != nil) != tc.refused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestModeNamesTheProxiesThatLag(t *testing.T) {
	t.Parallel()
	d, on := stack(), pages{{Host: "shop.test"}}
	s := kind.State{Deployment: &d, Units: kind.Units{}, Target: func() api.Target { return api.Target{Deployment: d} }}
	add := func(node string, assigned pages, runs string, live bool) {
		files := []api.File{assigned.byHost(d).File()}
		s.Assignments = append(s.Assignments, api.Assignment{Node: node, Unit: units.ServicesProxyName, Hash: "new", Files: files})
		s.Units[node] = map[string]api.UnitStatus{units.ServicesProxyName: {Active: "active", Hash: runs}}
		if live {
			s.Nodes = append(s.Nodes, api.NodeRecord{Identity: api.Identity{Name: node}})
		}
	}
	add("done", on, "new", true)
	add("unassigned", nil, "new", true)
	add("applying", on, "old", true)
	add("lost", nil, "old", false)
	if got, want := modeOf(s, on).Waiting, []string{"unassigned", "applying"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
