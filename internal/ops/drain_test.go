package ops_test

import (
	"context"
	"testing"

	"devctl/internal/api"
)

// drainers are controllers whose workers have no instances left.
type drainers struct{ controllers }

func (*drainers) Drain(context.Context, api.DrainRequest) (api.DrainResponse, error) {
	return api.DrainResponse{}, nil
}

func TestVacateNeedsAnotherWorker(t *testing.T) {
	t.Parallel()
	st := api.Status{Services: []api.ServiceStatus{{Name: "web"}}}
	for _, name := range []string{"worker-1", "worker-2"} {
		st.Nodes = append(st.Nodes, api.NodeStatus{Name: name, Role: api.RoleWorker, State: api.NodeReady})
	}
	for drained, want := range map[string]string{
		"worker-1": "",
		"worker-2": "the services of worker-1 cannot move, because all other workers are drained: run `devctl -s local drain worker-2 --undo`, then try again",
	} {
		c := &drainers{controllers{statuses: []api.Status{st}, assigned: api.Assigned{Drained: []string{drained}}}}
		stack, _ := stackOf(&c.controllers)
		stack.API = c
		if _, err := stack.Vacate(t.Context(), testSpec(t), api.Identity{Name: "worker-1", Role: api.RoleWorker}); explained(err) != want {
			t.Errorf("with %s drained: %v", drained, err)
		}
	}
}
