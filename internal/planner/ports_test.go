package planner

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/units"
)

// configOf returns the first file of a unit, without white space.
func configOf(all []api.Assignment, unit string) string {
	for _, a := range all {
		if a.Unit == unit {
			return strings.Join(strings.Fields(a.Files[0].Content), "")
		}
	}
	return ""
}

func TestInstanceLeavesPublishedPort(t *testing.T) {
	t.Parallel()
	current := apply(nil, Assignments(running(1, web(2, 80)), nil))
	d := running(1, service("git", 1, 20000, 20002), web(2, 80))
	for round, want := range []bool{false, true} {
		current = apply(current, Assignments(d, current))
		if got := strings.Contains(configOf(current, units.ServicesProxyName), "bind:20000"); got != want {
			t.Errorf("round %d: the proxy has the port: %v, want %v", round, got, want)
		}
	}
	got := fmt.Sprint(ports(current))
	if strings.Contains(got, ":20000") || strings.Contains(got, ":20002") || !strings.Contains(got, "8080:20001") {
		t.Errorf("the instances have the ports %s: only the first of web should have a new one", got)
	}
}

func TestRedisServerKeepsItsPort(t *testing.T) {
	t.Parallel()
	d := requested(api.RedisServer{Name: "cache", Port: 30000})
	d.Services = []api.Service{web(1, 30000, 30001)}
	if got := Obstacles(d, nil); len(got) != 1 || !strings.Contains(got[0], "port 30000, which Redis server cache uses") {
		t.Errorf("the obstacles are %q", got)
	}
}

func TestUDPRoutes(t *testing.T) {
	t.Parallel()
	d := running(1, web(1, 80))
	if got := configOf(apply(nil, Assignments(d, nil)), units.RelayName); got != "" {
		t.Errorf("without UDP, there is a relay with %s", got)
	}
	d.Services[0].UDP = []api.ServicePort{{Target: 8080, Published: 80}, {Target: 53}}
	current := apply(nil, Assignments(d, nil))
	const want = `{"198.18.0.10:80":["198.18.0.21:20001"],"198.19.0.1:53":["198.18.0.21:20002"],"198.19.0.1:8080":["198.18.0.21:20001"]}`
	if got := configOf(current, units.RelayName); got != want {
		t.Errorf("the routes are %s, want %s", got, want)
	}
	if again := Assignments(d, current); len(again) > 0 {
		t.Errorf("the next plan has %v", again)
	}
}
