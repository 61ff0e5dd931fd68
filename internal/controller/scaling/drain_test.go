package scaling

import (
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/kinds/plan"
	"devctl/internal/kinds/web/balancer"
)

func TestDrainWaitsUntilInstancesHaveStopped(t *testing.T) {
	t.Parallel()
	proxy := api.UnitStatus{Name: "services-proxy.service", Active: "active"}
	for name, tc := range map[string]struct {
		record api.NodeRecord
		waits  bool
	}{
		"none is left":     {api.NodeRecord{Units: []api.UnitStatus{proxy}}, false},
		"one stops":        {api.NodeRecord{Units: []api.UnitStatus{proxy, {Name: "app-queue-1.service", Active: "deactivating"}}}, true},
		"too many to list": {api.NodeRecord{Instances: &api.Summary{Count: 20}}, true},
	} {
		s := controllertest.NewStory(t).State
		tc.record.Identity = s.Nodes[0].Identity
		s.Nodes[0] = tc.record
		for _, u := range tc.record.Units {
			s.Units[tc.record.Name][u.Name] = u
		}
		if left := left(s, tc.record.Name); len(left.Moving) > 0 != tc.waits {
			t.Errorf("%s: %+v", name, left)
		}
	}
}

// The load balancer of a drained elastic worker only ends when another one works.
func TestDrainMovesTheBalancer(t *testing.T) {
	t.Parallel()
	const old, other, successor = "worker-aaaaa", "worker-bbbbb", "worker-ccccc"
	s := state.State{Units: map[string]map[string]api.UnitStatus{}, Deployment: &api.Deployment{
		Balancer: api.BalancerSpec{Instances: 2, StatsPort: 7020}, Workers: &api.ElasticWorkers{Network: "127.0.0.0/24", Min: 2},
	}}
	join := func(name string) {
		id := controllertest.Node(api.RoleWorker, len(s.Nodes)+1, 20)
		id.Name = name
		s.Nodes, s.Units[name] = append(s.Nodes, api.NodeRecord{Identity: id, ID: name}), map[string]api.UnitStatus{}
	}
	settles := func(broken string, moving bool, want ...string) {
		t.Helper()
		for range 4 {
			for _, op := range plan.Next(s.Operations(), s.Assignments, s.Observed()) {
				s.Assignments = slices.DeleteFunc(s.Assignments, func(a api.Assignment) bool { return a.Node == op.Assignment.Node && a.Unit == op.Assignment.Unit })
				if op.Kind == plan.Put {
					s.Assignments = append(s.Assignments, op.Assignment)
				}
			}
			for _, a := range s.Assignments {
				s.Units[a.Node][a.Unit] = api.UnitStatus{Name: a.Unit, Hash: a.Hash, Active: map[bool]string{false: "active", true: "failed"}[a.Node == broken]}
			}
		}
		got := slices.Sorted(slices.Values(balancer.Placement(s.Assignments, nil).Balancers))
		if left := left(s, old); !slices.Equal(got, want) || len(left.Moving) > 0 != moving {
			t.Errorf("load balancers on %v, want %v; left: %+v", got, want, left)
		}
	}
	join(old)
	join(other)
	s.Drains = map[string]string{old: old}
	settles("", false, old, other)
	join(successor)
	settles(successor, true, old, other, successor)
	settles("", false, other, successor)
}
