package planner

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/services/routes"
	"devctl/units"
)

// TestHostRestartsNothing adds a host to a service whose versions have their own units. Only its first host is in a
// variable of its containers.
func TestHostRestartsNothing(t *testing.T) {
	t.Parallel()
	d := running(1, web(2))
	d.Services[0].StartFirst, d.Services[0].Ports = true, []api.ServicePort{{Target: 8080}}
	d.Services[0].Sites = []api.Site{{Host: "b.test"}}
	current := apply(nil, Assignments(d, nil))
	if !strings.Contains(fmt.Sprint(current), "DEVCTL_URL=https://b.test\n") {
		t.Error("the instances do not get their URL")
	}
	d.Services[0].Sites = append(d.Services[0].Sites, api.Site{Host: "a.test"})
	changes := Assignments(d, current)
	for _, change := range changes {
		if change.Assignment.Unit != units.ServicesProxyName {
			t.Errorf("%s changes", change.Assignment.Unit)
		}
	}
	if config := configOf(apply(current, changes), units.ServicesProxyName); !regexp.MustCompile(`backend_front.web.8080.pool.*serverweb-2-`).MatchString(config) {
		t.Errorf("the front does not lead to the instances: %s", config)
	}
}

func TestHostTakesPublishedPort(t *testing.T) {
	t.Parallel()
	current := apply(nil, Assignments(running(1, service("old", 1, api.HTTPSPort)), nil))
	d := running(1, web(1, 8000))
	d.Services[0].Sites = []api.Site{{Host: "a.test"}}
	if config := configOf(apply(current, Assignments(d, current)), units.ServicesProxyName); strings.Count(config, "bind:443") != 1 {
		t.Errorf("not only the front has port 443: %s", config)
	}
}

// TestHostsGetTheGracePeriod follows a service with a host and a second port until it is renamed twice.
func TestHostsGetTheGracePeriod(t *testing.T) {
	t.Parallel()
	var current []api.Assignment
	deploy := func(name string) {
		s := service(name, 1)
		s.StopGrace, s.Sites = 60, []api.Site{{Host: "a.test"}}
		s.Ports = []api.ServicePort{{Target: 8080}, {Target: 2222}}
		for range 2 { // the proxy forgets an instance after it is gone
			current = apply(current, Assignments(running(1, s), current))
		}
	}
	expect := func(container, want string) {
		t.Helper()
		var got routes.Drain
		for _, a := range current {
			for _, f := range a.Files {
				if f.Path == routes.DrainFile {
					got = routes.DrainOf(container, f.Content)
				}
			}
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s drains with %v, want %s", container, got, want)
		}
	}
	const whole, none = "{[8080] 60}", "{[] 0}"

	deploy("web")
	expect("app-web-1", whole)
	expect("app-web-12-123456", whole)
	expect("app-web-1-2", none)
	config := configOf(current, units.ServicesProxyName)
	for want, why := range map[string]string{
		"retries150":                     "clients of the host outlast a restart",
		"100msretries1500":               "clients of the other port do too",
		":8080balanceroundrobinmodehttp": "other services keep no idle connections to the instance",
	} {
		if !strings.Contains(config, want) {
			t.Errorf("%q is missing, with which %s: %s", want, why, config)
		}
	}

	deploy("shop")
	expect("app-web-1", whole)
	deploy("store")
	expect("app-web-1", none)
	expect("app-store-1", whole)
}
