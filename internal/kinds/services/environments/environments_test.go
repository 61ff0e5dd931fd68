package environments

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
)

func shop() []api.Service {
	return []api.Service{
		{Name: "migrate", Postgres: "shop", Trigger: &api.Trigger{Watches: []string{"web"}}},
		{Name: "page", Trigger: &api.Trigger{Alarm: &api.AlarmTrigger{}}},
		{
			Name: "web", Instances: 2, Postgres: "shop/orders",
			Sites:   []api.Site{{Host: "shop.test", Path: "/api"}, {Host: "*.shop.test", Certificate: "${secret:app-hosts-a}"}},
			Ports:   []api.ServicePort{{Target: 80, Published: 81}, {Target: 80, Published: 82}},
			Volumes: []api.Volume{{Name: "data"}}, Folders: []api.Volume{{Name: "uploads"}}, Auth: &api.Auth{},
			DependsOn: []api.Dependency{{Service: "migrate", Ended: true}}, Control: api.Control{Stopped: true},
			Network: api.Network{Joins: map[string][]string{"external": {"www"}}},
		},
	}
}

func TestIsolate(t *testing.T) {
	t.Parallel()
	project := shop()
	want := []api.Service{
		{
			Name: "pr1-migrate", Aliases: []string{"migrate"}, Postgres: "shop/pr1-id-shop",
			Trigger: &api.Trigger{Watches: []string{"pr1-web"}},
			Network: api.Network{Joins: map[string][]string{"pr1-id-default": nil}},
		},
		{
			Name: "pr1-web", Aliases: []string{"web"}, Instances: 2, Postgres: "shop/pr1-id-orders",
			Sites:   []api.Site{{Host: "pr1.shop.test", Path: "/api"}, {Host: "*.pr1.shop.test"}},
			Ports:   []api.ServicePort{{Target: 80}},
			Volumes: []api.Volume{{Name: "pr1-id-data"}, {Name: "pr1-id-uploads"}}, Auth: &api.Auth{},
			DependsOn: []api.Dependency{{Service: "pr1-migrate", Ended: true}},
			Network:   api.Network{Joins: map[string][]string{"pr1-id-external": {"www"}}},
		},
	}
	if diff := cmp.Diff(want, isolate(api.Environment{Name: "pr1", ID: "id"}, project)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(shop(), project); diff != "" {
		t.Errorf("the project has changed: %s", diff)
	}
}

// TestDataHasOneOwner uses names that start with each other, up to the longest ones.
func TestDataHasOneOwner(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	name := func(longest int) string { return strings.Repeat("a-", longest)[:random.IntN(longest)] + "a" }
	var all List
	for range 500 {
		s := api.Service{Name: name(40), Postgres: "shop/" + name(40), Volumes: []api.Volume{{Name: name(60)}}}
		next, e, err := all.With(api.EnvironmentRequest{Name: name(20), Seconds: 1, Services: []api.Service{s}}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		all = next
		got := e.Services[0]
		if err := api.CheckPostgres(got.Postgres); err != nil || !containers.ServiceName.MatchString(got.Name) {
			t.Fatalf("service %s: %v", got.Name, err)
		}
		_, database := api.SplitPostgres(got.Postgres)
		for _, other := range all {
			same := other.Name == e.Name
			if other.Owns(database) != same || other.Owns(got.Volumes[0].Name) != same || other.Owns(s.Volumes[0].Name) {
				t.Fatalf("%s is wrong about %+v of %s", other.Scope(), got, e.Scope())
			}
		}
	}
}

func TestRefusedRequests(t *testing.T) {
	t.Parallel()
	full := List{{Name: "old", Removing: true}}
	for n := range api.MaxEnvironments - 1 {
		full = append(full, api.Environment{Name: fmt.Sprint("pr", n)})
	}
	for want, req := range map[string]api.EnvironmentRequest{
		"is not a name":       {Name: "a.b", Seconds: 1},
		"not 0":               {Name: "pr1"},
		"not 2592001":         {Name: "pr1", Seconds: 2592001},
		"still being removed": {Name: "old", Seconds: 1},
		"already has 50":      {Name: "new", Seconds: 1},
	} {
		if _, _, err := full.With(req, time.Now()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestStackCannotUseDataOfEnvironments(t *testing.T) {
	t.Parallel()
	e := api.Environment{Name: "pr1", ID: "id"}
	e.Services = isolate(e, shop())
	for _, tc := range []struct {
		own       api.Service
		obstacles int
	}{
		{api.Service{Name: "web", Postgres: "shop/pr1-shop", Volumes: []api.Volume{{Name: "pr1-data"}}}, 0},
		{api.Service{Name: "pr1-web"}, 1},
		{api.Service{Name: "web", Postgres: "shop/pr1-id-shop"}, 1},
		{api.Service{Name: "web", Folders: []api.Volume{{Name: "pr1-id-new"}}}, 1},
	} {
		d := api.Target{
			Deployment: api.Deployment{Services: []api.Service{tc.own}},
			StackFacts: api.StackFacts{Environments: List{e}},
		}
		if got := obstacles(d.WithEnvironments(), nil); len(got) != tc.obstacles {
			t.Errorf("%+v: %q", tc.own, got)
		}
	}
}

func TestDiscards(t *testing.T) {
	t.Parallel()
	d := api.Target{StackFacts: api.StackFacts{
		Environments: List{{Name: "pr1", ID: "id", Removing: true}, {Name: "pr12", ID: "id"}},
		Volumes:      map[string]string{"data": "w", "pr1.data": "w", "pr1-id-data": "w", "pr12-id-data": "w"},
	}}
	runs := []api.Assignment{{Service: "pr1-former", Instance: &api.Instance{Volumes: []string{"pr1-id-data"}}}}
	if got := discards(d, runs); len(got) > 0 {
		t.Errorf("it deletes a volume in use: %+v", got)
	}
	var got []string
	for _, u := range discards(d, nil) {
		got = append(got, u.Service)
	}
	if !slices.Equal(got, []string{"pr1-id-data"}) {
		t.Errorf("it deletes %q", got)
	}
}

func TestCheckHasHostOfEnvironment(t *testing.T) {
	t.Parallel()
	web := api.Service{Name: "web", Sites: []api.Site{{Host: "a.test"}}, Check: &api.URLCheck{Host: "a.test"}}
	got := isolate(api.Environment{Name: "pr1"}, []api.Service{web})[0]
	if got.Check.Host != "pr1.a.test" || web.Check.Host != "a.test" {
		t.Errorf("the environment asks for %s, and the stack for %s", got.Check.Host, web.Check.Host)
	}
}
