package state

import (
	"reflect"
	"slices"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/internal/planner"
)

// itself returns a service without what a change of other services changes. One without instances, for example, leaves the
// dependencies of all others. That makes no new version of these.
func itself(s api.Service) api.Service {
	s.DependsOn, s.Aliases = nil, nil
	s.Claims = api.Claims{} // like its origin, they only describe it
	return s.WithoutOrigin()
}

// VersionOf returns a text that differs for different versions of a service.
func VersionOf(s api.Service) string { return HashOf(itself(s)) }

// HashOf is like VersionOf, and also covers the dependencies.
func HashOf(s api.Service) string {
	// Where the image is does not matter.
	s.Archive = ""
	s.Copies.Archive = ""
	s.Claims = api.Claims{}
	return RevisionOf([]byte(Encode(s.WithoutOrigin())))
}

// Changed returns the services that are new or different since all of them worked. It returns none if it does not know
// which ones worked.
func (s State) Changed() []string {
	proven, known := s.proof()
	if !known {
		return nil
	}
	var out []string
	for _, now := range s.Wanted() {
		if !proven(now) {
			out = append(out, now.Name)
		}
	}
	return out
}

// neverWorked reports whether services were deployed, and none has worked. The rollback of a first deployment removes them.
func (s State) neverWorked() bool {
	deployed := s.Deployment != nil && len(s.Deployment.Services) > 0
	if s.Worked == nil {
		return deployed
	}
	return len(s.Worked.Services) == 0 && (deployed || s.Worked.Undone != nil)
}

// proof returns a function that reports whether this version of one of the owner's services has worked.
func (s State) proof() (proven func(api.Service) bool, known bool) {
	if s.Owner().Temporary() {
		trial, tried := s.Trials[s.Owner().Environment]
		return func(now api.Service) bool { return now.Trigger != nil || trial.Proven[now.Name] == VersionOf(now) }, tried
	}
	if s.Worked == nil {
		return nil, false
	}
	worked := s.Worked.Proven()
	return func(now api.Service) bool { return reflect.DeepEqual(itself(worked[now.Name]), itself(now)) }, true
}

// Fails reports whether the current version of a unit has failed, and has not worked since.
func (s State) Fails(a api.Assignment) bool {
	return s.Told.Units[a.Node+"/"+a.Unit] == ToldUnit{Hash: a.Hash}
}

// Awaited returns a function that reports whether a deployment waits for a unit. It does not wait for runs, for servers on
// request, for retiring instances, or for other owners. Nor does it wait for an unchanged service that fails. ops are
// what is left to do.
func (s State) Awaited(ops []planner.Operation) func(api.Assignment) bool {
	changed, broken := s.Changed(), map[string]bool{}
	for _, a := range s.Assignments {
		if a.Instance != nil && s.Worked != nil && s.Fails(a) && !slices.Contains(changed, a.Service) {
			broken[a.Service] = true
		}
	}
	for _, op := range ops { // after a rollback, for example
		broken[op.Assignment.Service] = false
	}
	return func(a api.Assignment) bool {
		ofOthers := s.Foreign(a.Unit) || s.divided() && a.Auxiliary // an instance waits for its image
		return !ofOthers && !a.Once() && !a.Retires() && !kinds.Independent(a.Service) && !broken[a.Service]
	}
}

// OnTrial returns the instances of new and changed services that their nodes have installed. An instance that one of ops replaces does
// not count, because the new version may be its repair.
func (s State) OnTrial(ops []planner.Operation, now planner.Observed) (out []api.Assignment) {
	changed, outdated := map[string]bool{}, map[string]bool{}
	for _, service := range now.Changed {
		changed[service] = true
	}
	for _, op := range ops {
		outdated[op.Assignment.Node+"/"+op.Assignment.Unit] = true
	}
	for _, a := range s.Assignments {
		installed := s.Units[a.Node][a.Unit].Hash == a.Hash
		if changed[a.Service] && installed && !a.Once() && !a.Retires() && !outdated[a.Node+"/"+a.Unit] {
			out = append(out, a)
		}
	}
	return out
}

// AsWanted reports whether a service is in its wanted state: finished, stopped or serving.
func (s State) AsWanted(service api.Service, ops []planner.Operation, now planner.Observed) bool {
	switch {
	case service.Trigger.Once():
		return s.Succeeded(s.Runs, service)
	case service.Control.Stopped:
		runs := func(a api.Assignment) bool { return a.Service == service.Name && now.Live[a.Node] }
		return !slices.ContainsFunc(s.Assignments, runs)
	}
	return service.Instances == 0 || s.Serves(service.Name, ops, now)
}

// Serves reports whether a service runs, and all of its units on live nodes are ready and up to date.
func (s State) Serves(service string, ops []planner.Operation, now planner.Observed) bool {
	counts := func(a api.Assignment) bool { return a.Service == service && !a.Retires() && now.Live[a.Node] }
	late := func(a api.Assignment) bool { return counts(a) && !now.Done(a) }
	changes := slices.ContainsFunc(ops, func(op planner.Operation) bool { return counts(op.Assignment) })
	return !changes && slices.ContainsFunc(s.Assignments, counts) && !slices.ContainsFunc(s.Assignments, late)
}

// Ended returns the services that run once, and whose current version has ended with success.
func (s State) Ended() []string {
	var out []string
	if s.Deployment == nil {
		return nil
	}
	for _, service := range s.WithEnvironments().Deployment.Services {
		if service.Trigger != nil && s.Succeeded(s.Runs, service) {
			out = append(out, service.Name)
		}
	}
	return out
}
