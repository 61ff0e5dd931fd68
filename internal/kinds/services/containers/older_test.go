package containers

import (
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

func TestEgressWithOlderNodes(t *testing.T) {
	t.Parallel()
	open, limited := api.Deployment{}, api.Deployment{Egress: make([]api.Destination, 1)}
	for name, tc := range map[string]struct {
		before, after   api.Deployment
		role            api.Role
		version         string
		refused, warned bool
	}{
		"old worker":    {open, limited, api.RoleWorker, api.FirstVersion, true, true},
		"old main node": {open, limited, api.RoleMain, api.FirstVersion, true, true},
		"no containers": {open, limited, api.RoleData, api.FirstVersion, false, false},
		"new worker":    {open, limited, api.RoleWorker, "0.2.0", false, false},
		"unchanged":     {limited, limited, api.RoleWorker, api.FirstVersion, false, true},
		"removed":       {limited, open, api.RoleWorker, api.FirstVersion, false, false},
	} {
		nodes := kind.Nodes{{Identity: api.Identity{Name: "node", Role: tc.role}, Version: tc.version}}
		err, st := Kind.Admission.Supports(tc.before, tc.after, nodes), Kind.Health.Status(kind.View{Deployment: tc.after, Nodes: nodes})
		if (err != nil) != tc.refused || (len(st.Warnings) > 0) != tc.warned {
			t.Errorf("%s: got %v and %q", name, err, st.Warnings)
		}
	}
}

func TestCheckByPathWithOlderNodes(t *testing.T) {
	t.Parallel()
	byURL := api.Deployment{Services: []api.Service{{Check: &api.URLCheck{Path: "/up"}}}}
	byPath := api.Deployment{Services: []api.Service{{Check: &api.URLCheck{Path: "/up", Host: "a.test"}}}}
	for name, tc := range map[string]struct {
		after   api.Deployment
		role    api.Role
		version string
		refused bool
	}{
		"old worker":    {byPath, api.RoleWorker, "0.5.0", true},
		"old main node": {byPath, api.RoleMain, "0.5.0", true},
		"no containers": {byPath, api.RoleData, "0.5.0", false},
		"new worker":    {byPath, api.RoleWorker, "0.6.0", false},
		"a URL":         {byURL, api.RoleWorker, "0.5.0", false},
	} {
		nodes := kind.Nodes{{Identity: api.Identity{Name: "node", Role: tc.role}, Version: tc.version}}
		if err := Kind.Admission.Supports(api.Deployment{}, tc.after, nodes); (err != nil) != tc.refused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
