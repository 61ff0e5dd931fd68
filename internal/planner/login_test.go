package planner

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/units"
)

// TestOldPortLeadsAroundNoLogin gives a service a login while one of its instances leaves, which still has a published port.
func TestOldPortLeadsAroundNoLogin(t *testing.T) {
	t.Parallel()
	current := apply(nil, Assignments(running(2, web(2, 8000)), nil))
	guarded := web(1, 8000)
	guarded.Ports[0].Published, guarded.Sites, guarded.Auth = 0, []api.Site{{Host: "web.test"}}, &api.Auth{}
	after := apply(current, Assignments(running(2, guarded), current))
	if before, now := configOf(current, units.ServicesProxyName), configOf(after, units.ServicesProxyName); !strings.Contains(before, "bind:8000") || strings.Contains(now, "bind:8000") {
		t.Errorf("the port must close at once:\n%s", now)
	}
}
