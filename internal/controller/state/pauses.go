package state

import (
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Paused returns the services that wait for their migrations.
func (s State) Paused() (names []string) {
	for _, p := range s.Runs.Pauses {
		names = append(names, p.Services...)
	}
	return names
}

// unpausedRuns returns the due runs, except those that wait for the end of a pause.
func (s State) unpausedRuns() []api.Run {
	paused := s.Paused()
	if len(paused) == 0 {
		return s.Runs.Due
	}
	return lists.Filter(s.Runs.Due, func(run api.Run) bool { return run.Hold || !slices.Contains(paused, run.Service) })
}
