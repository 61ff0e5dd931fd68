package state

import (
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
)

// GivesUpEarly reports whether a new version of a service may be given up before its patience has ended. That is not so
// if the user has raised it.
func GivesUpEarly(service api.Service) bool {
	return time.Duration(service.Patience)*time.Second <= planner.DefaultPatience
}

// OwnCrashes returns how often in a row an instance of a service has crashed, or 0 while it is not ToBlame.
func (s State) OwnCrashes(service api.Service, u api.UnitStatus) int {
	if u.Crashes == 0 || !s.ToBlame(service) {
		return 0
	}
	return u.Crashes
}

// ToBlame reports whether the failures of a service may end its trial early. They do not while a database or another
// service of its owner starts, because many programs fail until these answer.
func (s State) ToBlame(service api.Service) bool {
	deployed, records := s.WithEnvironments().Deployment, s.Records()
	ofOwner := s.For(s.Owners().Of(service.Name))
	starts := func(a api.Assignment) bool {
		other, unit := deployed.Service(a.Service), s.Units[a.Node][a.Unit]
		switch {
		case a.Service == service.Name, records[a.Node] == nil, unit.Failed(), unit.Crashes > 0, ofOwner.Foreign(a.Unit):
			return false
		case other != nil && a.Once():
			return other.Trigger.Once()
		case other != nil && unit.Ready() && (unit.Setup.Busy && s.Prepares(a) || mayStillBoot(*other, unit, service)):
			return true
		}
		return !kind.Units(s.Units).Done(a)
	}
	return GivesUpEarly(service) && !slices.ContainsFunc(s.Assignments, starts)
}

// mayStillBoot reports whether a client may be waiting for an instance that counts as ready.
func mayStillBoot(s api.Service, u api.UnitStatus, client api.Service) bool {
	closed := u.Sub == api.SubClosed && u.Cause == "" // with a cause, its agent has waited already
	switch {
	case s.Health != nil, s.Check != nil:
		return false
	case slices.ContainsFunc(client.DependsOn, func(d api.Dependency) bool { return d.Service == s.Name }):
		return closed || len(s.Ports) == 0
	}
	return closed && programOf(s) != programOf(client) // a worker has the ports of the app's image, and never opens them
}

// programOf returns the same text for services with the same image or build.
func programOf(s api.Service) string {
	if s.Origin != nil && s.Origin.Sources != "" {
		return s.Origin.Sources
	}
	return s.Image
}

// TrialOf returns that of an environment, and whether it is about its latest revision.
func (s State) TrialOf(e api.Environment) (trial Trial, latest bool) {
	trial = s.Trials[e.Name]
	return trial, trial.Deployed == EnvironmentRevision(e)
}

// EnvironmentRevision returns a text that differs for each deployment of an environment.
func EnvironmentRevision(e api.Environment) string { return RevisionOf([]byte(Encode(e))) }
