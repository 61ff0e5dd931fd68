package plan

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/units"
)

// TestHostRestartsNothing adds a host to a service whose versions have their own units.
func TestHostRestartsNothing(t *testing.T) {
	t.Parallel()
	d := running(1, web(2))
	d.Services[0].StartFirst, d.Services[0].Ports = true, []api.ServicePort{{Target: 8080}}
	current := apply(nil, Assignments(d, nil))
	d.Services[0].Sites = []api.Site{{Host: "a.test"}}
	changes := Assignments(d, current)
	for _, change := range changes {
		if change.Assignment.Unit != units.ServicesProxyName {
			t.Errorf("%s changes", change.Assignment.Unit)
		}
	}
	if config := configOf(apply(current, changes), units.ServicesProxyName); !strings.Contains(config, "track_front.web.8080/web-2") {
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
