package balancer

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// TestRepeatedMoves follows the moves from what two agents see to the status.
func TestRepeatedMoves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		v := kind.View{Deployment: api.Deployment{Balancer: api.BalancerSpec{Instances: 2}, Endpoint: api.EndpointSpec{Address: "198.18.0.10"}}}
		workers := map[string]*worker{}
		for i, name := range []string{"worker-1", "worker-2"} {
			v.Nodes = append(v.Nodes, api.NodeRecord{Identity: api.Identity{Name: name}})
			v.Assignments = append(v.Assignments, api.Assignment{Node: name, Unit: unitName})
			workers[name] = &worker{Node: kind.Node{Report: func(r kind.Report) { r.Fill(&v.Nodes[i]) }}}
		}
		v.Nodes = append(v.Nodes, api.NodeRecord{Identity: api.Identity{Name: "data-1"}, EndpointLosses: 9}) // not a load balancer
		warning := []string{"the endpoint has moved 4 times in the last 10 minutes, and each move breaks its connections; find the cause: devctl logs worker-1 keepalived"}
		for i, step := range []struct {
			after  time.Duration
			holder string
			want   []string
		}{
			{0, "worker-1", nil},
			{time.Minute, "worker-2", nil},
			{time.Minute, "worker-1", nil},
			{time.Minute, "worker-2", nil},
			{time.Minute, "worker-1", warning},
			{6 * time.Minute, "worker-1", warning},
			{2 * time.Minute, "worker-1", nil},
		} {
			time.Sleep(step.after)
			for name, w := range workers {
				w.report(observation{lb: &api.LoadBalancer{}, holds: name == step.holder})
			}
			v.Holders = []string{step.holder}
			if got := status(v); len(got.Conditions.Blocking()) > 0 || !slices.Equal(got.Conditions.Sentences(), step.want) {
				t.Errorf("step %d: problems %q and warnings %q, want only the warnings %q", i, got.Conditions.Blocking(), got.Conditions.Sentences(), step.want)
			}
		}
	})
}
