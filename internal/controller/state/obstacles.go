package state

import (
	"slices"

	"devctl/api"
	"devctl/internal/planner"
)

// Obstacles returns why the state's owner cannot change to next, which has the services of environments. Those that
// the stack already has do not count.
func (s State) Obstacles(next api.Target) []string {
	var worked []api.Service
	if s.Worked != nil {
		worked = slices.Concat(s.Worked.Services, s.Worked.Fallbacks)
	}

	found := planner.ObstaclesFor(s.Owner(), next, s.Assignments, worked)
	if s.Deployment == nil {
		return found
	}
	return planner.Added(found, s.Deployment.With(s.Facts()).WithEnvironments(), s.Assignments)
}
