package status

import (
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
)

func (h API) getEnvironments(w http.ResponseWriter, r *http.Request) error {
	s, err := h.Look(r.Context())
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	out := []api.EnvironmentStatus{}
	for _, e := range s.Environments() {
		out = append(out, environmentStatus(s, e))
	}
	return server.Reply(w, out)
}

func environmentStatus(s state.State, e api.Environment) api.EnvironmentStatus {
	st := api.EnvironmentStatus{Name: e.Name, Expires: e.Expires, URLs: []string{}, Services: []string{}}
	if e.Removing {
		st.State, st.Waiting = api.EnvironmentRemoving, kinds.Remains(e, s.ForKeepers(time.Time{}))
		return st
	}
	ops := s.Operations()
	if len(e.Services) > 0 && !serves(s, api.ServiceProxy, ops) {
		st.Waiting = "the proxies"
	}
	for _, service := range e.Services {
		st.Services = append(st.Services, service.Name)
		st.URLs = append(st.URLs, service.URLs()...)
	}
	for _, service := range slices.Backward(e.Services) {
		if service.Trigger.Once() && !s.Succeeded(s.Runs, service) || service.Instances > 0 && !serves(s, service.Name, ops) {
			st.Waiting = "service " + service.Name
		}
		failure := failureOf(s, service, ops)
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

// serves reports whether a service runs, and all of its units on live nodes are ready and up to date.
func serves(s state.State, service string, ops []plan.Operation) bool {
	records := s.Records()
	counts := func(a api.Assignment) bool { return a.Service == service && records[a.Node] != nil }
	late := func(a api.Assignment) bool { return counts(a) && !kind.Units(s.Units).Done(a) }
	changes := slices.ContainsFunc(ops, func(op plan.Operation) bool { return counts(op.Assignment) })
	return !changes && slices.ContainsFunc(s.Assignments, counts) && !slices.ContainsFunc(s.Assignments, late)
}

// failureOf returns how the wanted version of a service has failed, or nil.
func failureOf(s state.State, service api.Service, ops []plan.Operation) *api.EnvironmentFailure {
	if last := s.Runs.Last[service.Name]; service.Trigger.Once() && last.Error != "" && state.IsVersion(service, last.Version) {
		return &api.EnvironmentFailure{Service: service.Name, Log: last.Error}
	}
	for _, a := range s.OnTrial(ops, plan.Observed{Changed: []string{service.Name}}) {
		if u := s.Units[a.Node][a.Unit]; u.Failed() {
			return &api.EnvironmentFailure{Service: service.Name, Log: u.Message, Patience: service.Patience}
		}
	}
	return nil
}
