package controllertest

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/controller/runs"
	"devctl/internal/controller/state"
	"devctl/internal/planner"
)

// Story is a cluster that changes step by step.
type Story struct {
	t     *testing.T
	State state.State
	Now   time.Time
}

// NewStory starts with two workers.
func NewStory(t *testing.T, services ...api.Service) *Story {
	t.Helper()
	s := &Story{t: t, Now: time.Date(2026, 3, 1, 2, 59, 0, 0, time.UTC)}
	s.State = state.State{Deployment: &api.Deployment{Stack: "dev", Services: services}, Units: map[string]map[string]api.UnitStatus{}}
	for _, name := range []string{"worker-1", "worker-2"} {
		id := api.Identity{Name: name, Role: api.RoleWorker, Zone: "a", Address: "198.18.0.2" + name[len(name)-1:]}
		s.State.Deployment.Nodes = append(s.State.Deployment.Nodes, id)
		s.State.Nodes = append(s.State.Nodes, api.NodeRecord{Identity: id})
		s.State.Units[name] = map[string]api.UnitStatus{}
	}
	return s
}

// Step lets some time pass. It carries out what the runs need, and returns which ones are due: their service and arguments.
func (s *Story) Step(after time.Duration) []string {
	s.t.Helper()
	s.Now = s.Now.Add(after)
	s.State.Runs, _ = runs.Next(s.State.Runs, s.State, s.Now)
	s.State.Assignments = nil
	for _, op := range planner.Assignments(s.State.Target(), nil) {
		if op.Assignment.Instance != nil {
			s.State.Assignments = append(s.State.Assignments, op.Assignment)
		}
	}
	var due []string
	for _, run := range s.State.Runs.Due {
		due = append(due, strings.Join(append([]string{run.Service}, run.Args...), " "))
	}
	return due
}

// Report sets what the nodes say about all units of a service.
func (s *Story) Report(service, active, sub, message string) {
	for _, a := range s.State.Assignments {
		if a.Service == service {
			s.State.Units[a.Node][a.Unit] = api.UnitStatus{Name: a.Unit, Active: active, Sub: sub, Message: message, Hash: a.Hash}
		}
	}
}

func (s *Story) Expect(what string, got []string, want ...string) {
	s.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("%s: due (-want +got):\n%s", what, diff)
	}
}
