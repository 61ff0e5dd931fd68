package scaling

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/planner"
)

// withSpareWorker returns a local stack whose third worker has come with the load.
func withSpareWorker(services ...api.Service) measured {
	m := measured{State: controllertest.WholeState(), readings: map[string]api.NodeUsage{}, loads: map[string]api.Load{}}
	spare := controllertest.Node(api.RoleWorker, 3, 20)
	m.Deployment.Spares, m.Deployment.Autoscale, m.Deployment.Services = []api.Identity{spare}, &api.Autoscale{Min: 2, Max: 3}, services
	m.Spares, m.Nodes = []string{spare.Name}, append(m.Nodes, api.NodeRecord{Identity: spare, ID: "machine-of-worker-3"})
	for i, n := range m.Nodes {
		m.Nodes[i].Memory, m.loads[n.Name] = 1000<<20, api.Load{}
	}
	for _, op := range planner.Assignments(m.Target(), m.Assignments) {
		m.Apply(op)
	}
	return m
}

func TestWhatKeepsAWorker(t *testing.T) {
	t.Parallel()
	assign := func(a api.Assignment) func(*measured) {
		a.Node = "worker-3"
		return func(m *measured) { m.Assignments = append(m.Assignments, a) }
	}
	for name, change := range map[string]func(*measured){
		"":                   func(*measured) {},
		"a volume":           func(m *measured) { m.Volumes = map[string]string{"left": "worker-3"} },
		"a load balancer":    assign(api.Assignment{Unit: "haproxy.service"}),
		"an instance":        assign(api.Assignment{Unit: "app-web-1.service", Service: "web", Instance: &api.Instance{Number: 1}}),
		"a task":             func(m *measured) { m.Runs.Due = []api.Run{{Node: "worker-3"}} },
		"a command":          func(m *measured) { m.readings["worker-3"] = api.NodeUsage{Commands: 1} },
		"no measurement":     func(m *measured) { delete(m.loads, "worker-3") },
		"none of another":    func(m *measured) { delete(m.loads, "worker-1") },
		"a missing node":     func(m *measured) { controllertest.Lose(&m.State, "main-1") },
		"a user's drain":     func(m *measured) { m.Drains = map[string]string{"worker-1": "machine-of-worker-1"} },
		"an outdated worker": func(m *measured) { controllertest.Record(&m.State, "worker-2").Config = "old" },
		"a deployment":       func(m *measured) { m.Worked = &state.Worked{} },
	} {
		m := withSpareWorker(api.Service{Name: "logs", Global: true, Instances: 2})
		m.Scaling.Progress.Leaving = "worker-3"
		change(&m)
		machines, wanted, _ := spareWorkers{s: m.State}.Machines(t.Context())
		if s := m.stack(machines, wanted); (s.Vacated && !s.Kept && !s.Updating) != (name == "") {
			t.Errorf("with %q: %+v", name, s)
		}
	}
}

func TestMovedInstanceStays(t *testing.T) {
	t.Parallel()
	m := withSpareWorker(api.Service{Name: "web", Instances: 1, StartFirst: true, Ports: []api.ServicePort{{Target: 80}}})
	m.Scaling.Progress.Moves = map[string]string{"web-1": "worker-3"}
	for _, want := range []string{"put worker-3, delete worker-1", "delete worker-1", ""} {
		if want == "" {
			m.Scaling = state.Scaling{}
		}
		var got []string
		for _, op := range planner.Assignments(m.Target(), m.Assignments) {
			if op.Assignment.Service == "web" {
				if got = append(got, fmt.Sprint(op.Kind, " ", op.Assignment.Node)); len(got) == 1 {
					m.Apply(op)
				}
			}
		}
		if strings.Join(got, ", ") != want {
			t.Fatalf("the plan is %q, want %s", got, want)
		}
	}
	m.Spares = nil // as if the minimum had been 3
	if on := nextSpares(m.State, map[string]time.Time{}, controllertest.Noon); len(on) != 1 {
		t.Errorf("the spares are %v, but worker-3 has an instance", on)
	}
}

func TestAutoscaleRestartsNothing(t *testing.T) {
	t.Parallel()
	m := withSpareWorker(api.Service{Name: "web", Instances: 5, StartFirst: true})
	m.Deployment.Services = []api.Service{{Name: "web", Instances: 1, StartFirst: true, Autoscale: &api.Autoscale{Min: 1, Max: 9}}}
	if ops := planner.Assignments(m.Target(), m.Assignments); len(ops) > 0 {
		t.Errorf("the new key causes %v", ops)
	}
}
