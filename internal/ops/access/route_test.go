package access_test

import (
	"context"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/ops"
	"devctl/internal/ops/access"
	"devctl/stacks"
)

// movedMain is a stack whose controllers have replaced main-1.
type movedMain struct{ ops.Controllers }

func (movedMain) Status(context.Context) (api.Status, error) {
	return api.Status{Nodes: []api.NodeStatus{
		{Name: "main-1", Role: api.RoleMain, Address: "10.0.0.9"},
		{Name: "main-2", Role: api.RoleMain, Address: "10.0.0.2"},
		{Name: "data-1", Role: api.RoleData, Address: "10.0.0.3"},
	}}, nil
}

func TestRouteAvoidsTheAddressOfALostMachine(t *testing.T) {
	t.Parallel()
	s := ops.Stack{API: movedMain{}}
	out := &stacks.Outputs{Controllers: []string{"192.0.2.1:9443", "192.0.2.2:9443"}, Nodes: map[string]string{"main-1": "10.0.0.1", "main-2": "10.0.0.2"}}
	if to, via, err := access.Route(t.Context(), s, out, "data-1"); to.Address != "10.0.0.3" || via.Address != "192.0.2.2" || err != nil {
		t.Errorf("the way to data-1 leads to %v through %v: %v", to, via, err)
	}
	if _, _, err := access.Route(t.Context(), s, out, "main-1"); err == nil || !strings.Contains(err.Error(), "main-1 has a new machine") {
		t.Errorf("the way to main-1: %v", err)
	}
}
