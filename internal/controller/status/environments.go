package status

import (
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
	"devctl/internal/planner"
)

func (h API) getEnvironments(w http.ResponseWriter, r *http.Request) error {
	s, err := h.Look(r.Context())
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	out := []api.EnvironmentStatus{}
	for _, e := range s.Environments() {
		out = append(out, OfEnvironment(s, e))
	}
	return server.Reply(w, out)
}

// OfEnvironment returns how far an environment is.
func OfEnvironment(s state.State, e api.Environment) api.EnvironmentStatus {
	st := api.EnvironmentStatus{Name: e.Name, Expires: e.Expires, URLs: []string{}, Services: []string{}}
	if e.Removing {
		st.State, st.Waiting = api.EnvironmentRemoving, kinds.Remains(e, s.ForKeepers(time.Time{}))
		return st
	}
	s = s.For(s.Owners().Environment(e.Name))
	_, st.Judged = s.Trials[e.Name]
	ops := s.Operations()
	now := s.Observed()
	if len(e.Services) > 0 && !s.Serves(api.ServiceProxy, ops, now) {
		st.Waiting = "the proxies"
	}
	for _, service := range e.Services {
		st.Services = append(st.Services, service.Name)
		st.URLs = append(st.URLs, service.URLs()...)
	}
	for _, service := range slices.Backward(e.Services) {
		if !s.AsWanted(service, ops, now) || slices.Contains(now.Changed, service.Name) {
			st.Waiting = "service " + service.Name
			st.Pending = append(st.Pending, service.Name)
		}
		failure := failureOf(s, e, service, ops)
		if failure != nil && (st.Failure == nil || failure.Patience <= st.Failure.Patience) {
			st.Failure = failure
		}
	}
	switch {
	case st.Failure != nil:
		st.State = api.EnvironmentFailing
	case st.Waiting != "":
		st.State = api.EnvironmentStarting
	default:
		st.State = api.EnvironmentReady
	}
	return st
}

// failureOf returns how the wanted version of a service has failed, or nil. Only a final failure has no patience.
func failureOf(s state.State, e api.Environment, service api.Service, ops []planner.Operation) *api.EnvironmentFailure {
	if last, failed := s.FailedRun(service); failed {
		return &api.EnvironmentFailure{Service: service.Name, Log: last.Error}
	}

	var failure *api.EnvironmentFailure
	crashes := 0
	for _, a := range s.OnTrial(ops, planner.Observed{Changed: []string{service.Name}}) {
		u := s.Units[a.Node][a.Unit]
		crashes = max(crashes, s.OwnCrashes(service, u))
		if failure == nil && u.Failed() {
			failure = &api.EnvironmentFailure{Service: service.Name, Log: u.Message, Patience: max(1, service.Patience)}
		}
	}
	if trial, latest := s.TrialOf(e); latest && trial.Failure != nil && trial.Failure.Service == service.Name {
		failure = &api.EnvironmentFailure{Service: service.Name, Log: trial.Failure.Log}
	}
	if failure != nil {
		failure.Crashes = crashes
	}
	return failure
}
