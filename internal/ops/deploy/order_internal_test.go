package deploy

import (
	"context"
	"testing"

	"devctl/api"
	"devctl/internal/ops"
)

// nodeWith is a stack with one node, on which each instance uses 400 MB.
type nodeWith struct {
	ops.Controllers
	free int64
}

func (n nodeWith) Usage(context.Context) (map[string]api.NodeUsage, error) {
	const size = 4000e6
	units := map[string]api.Usage{"a": {Memory: 400e6}, "b": {Memory: 400e6}}
	return map[string]api.NodeUsage{"one": {Usage: api.Usage{Memory: size - n.free}, MemorySize: size, Units: units}}, nil
}

func TestOrdersFitTheMemory(t *testing.T) {
	t.Parallel()
	now := api.Assigned{
		Deployment:  &api.Deployment{Services: []api.Service{{Name: "a", Image: "1"}, {Name: "b", Image: "1"}}},
		Assignments: []api.Assignment{{Node: "one", Service: "a", Unit: "a"}, {Node: "one", Service: "b", Unit: "b"}},
	}
	for free, want := range map[int64][2]bool{1000e6: {true, true}, 900e6: {true, false}, 400e6: {false, false}} {
		services := []api.Service{
			{Name: "a", Image: "2", StartFirst: true, Order: api.OrderOfStack},
			{Name: "b", Image: "2", StartFirst: true, Order: api.OrderOfStack},
		}
		fitOrders(t.Context(), ops.Stack{API: nodeWith{free: free}}, now, services)
		if got := [2]bool{services[0].StartFirst, services[1].StartFirst}; got != want {
			t.Errorf("with %d bytes, they start first: %v", free, got)
		}
		if why := WhyStopsFirst(services[1]); !want[1] && why != "its node lacks the memory for both versions" {
			t.Errorf("the reason is that %s", why)
		}
	}
}
