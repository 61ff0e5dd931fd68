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
func OfEnvironment(cluster state.State, env api.Environment) api.EnvironmentStatus {
	status := api.EnvironmentStatus{Name: env.Name, Expires: env.Expires, URLs: []string{}, Services: []string{}}
	if env.Removing {
		status.State = api.EnvironmentRemoving
		status.Waiting = kinds.Remains(env, cluster.ForKeepers(time.Time{}))
		return status
	}

	cluster = cluster.For(cluster.Owners().Environment(env.Name))
	_, status.Judged = cluster.Trials[env.Name]
	ops := cluster.Operations()
	observed := cluster.Observed()
	if len(env.Services) > 0 && !cluster.Serves(api.ServiceProxy, ops, observed) {
		status.Waiting = "the proxies"
	}

	for _, service := range env.Services {
		status.Services = append(status.Services, service.Name)
		status.URLs = append(status.URLs, service.URLs()...)
	}
	for _, service := range slices.Backward(env.Services) {
		if !cluster.AsWanted(service, ops, observed) || slices.Contains(observed.Changed, service.Name) {
			status.Waiting = "service " + service.Name
			status.Pending = append(status.Pending, service.Name)
		}
		failure := failureOf(cluster, env, service, ops)
		if failure != nil && (status.Failure == nil || failure.Patience <= status.Failure.Patience) {
			status.Failure = failure
		}
	}

	switch {
	case status.Failure != nil:
		status.State = api.EnvironmentFailing
	case status.Waiting != "":
		status.State = api.EnvironmentStarting
	default:
		status.State = api.EnvironmentReady
	}
	return status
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
