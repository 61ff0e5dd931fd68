package state

import (
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
)

// GivesUpEarly reports whether a new version of a service may be given up before its patience has ended. That is not so
// if the user has raised it.
func GivesUpEarly(service api.Service) bool {
	return time.Duration(service.Patience)*time.Second <= plan.DefaultPatience
}

// OwnCrashes returns how often in a row an instance of a service has crashed. It returns 0 while something else starts,
// because many programs exit until their database answers.
func (s State) OwnCrashes(service api.Service, u api.UnitStatus) int {
	if u.Crashes == 0 || !GivesUpEarly(service) {
		return 0
	}
	deployed, records := s.WithEnvironments().Deployment, s.Records()
	starts := func(a api.Assignment) bool {
		other, unit := deployed.Service(a.Service), s.Units[a.Node][a.Unit]
		switch {
		case a.Service == service.Name, records[a.Node] == nil, unit.Failed(), unit.Crashes > 0:
			return false
		case other != nil && a.Once():
			return other.Trigger.Once()
		case other != nil && unit.Sub == api.SubClosed: // a worker has the ports of the app's image, and never opens them
			return other.Image != service.Image && unit.Cause == ""
		}
		return !kind.Units(s.Units).Done(a)
	}
	if slices.ContainsFunc(s.Assignments, starts) {
		return 0
	}
	return u.Crashes
}
