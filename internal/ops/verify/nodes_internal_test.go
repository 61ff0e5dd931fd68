package verify

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/ops/opstest"
)

func TestHealthWaitsForReloads(t *testing.T) {
	t.Parallel()
	withProxy := func(state string) api.Status {
		node := api.NodeStatus{Name: "main-1", Units: []api.UnitStatus{{Name: "haproxy.service", Active: state}}}
		st := api.Status{Deployed: "abc", Healthy: state == "active", Nodes: []api.NodeStatus{node}}
		if !st.Healthy {
			st.Problems = []string{node.Units[0].On(node.Name)}
		}
		return st
	}

	for after, want := range map[string]string{"active": "1 node is ready", "failed": "haproxy.service on main-1 is failed"} {
		stack, _ := opstest.StackOf(&opstest.Controllers{Statuses: []api.Status{withProxy("reloading"), withProxy(after)}})
		said, err := Trial{Stack: stack, status: withProxy("reloading")}.health(t.Context())
		if err != nil {
			said = err.Error()
		}
		if !strings.Contains(said, want) {
			t.Errorf("the reload ends as %s: got %q, want %q", after, said, want)
		}
	}
}
