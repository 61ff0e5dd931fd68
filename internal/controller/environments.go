package controller

import (
	"net/http"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
	"devctl/internal/kinds/services/environments"
)

func (s state) environments() environments.List { return environments.Key.In(s.values) }

// withEnvironments returns the state with the services of all environments in its deployment. What stores a deployment,
// or judges one, must not use it.
func (s state) withEnvironments() state {
	s.deployment = api.Assigned{Deployment: s.deployment, Environments: s.environments()}.WithEnvironments().Deployment
	return s
}

// sameEnvironments is the condition that the environments are still those of the state.
func (s state) sameEnvironments() clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(environments.Key.String()), "<", s.revision+1)
}

func (c *controller) getEnvironments(w http.ResponseWriter, r *http.Request) error {
	s, err := c.look(r.Context())
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	out := []api.EnvironmentStatus{}
	for _, e := range s.environments() {
		out = append(out, s.environmentStatus(e))
	}
	httpbody.WriteJSON(w, http.StatusOK, out)
	return nil
}

func (s state) environmentStatus(e api.Environment) api.EnvironmentStatus {
	st := api.EnvironmentStatus{Name: e.Name, Expires: e.Expires, URLs: []string{}, Services: []string{}}
	if e.Removing {
		st.State, st.Waiting = api.EnvironmentRemoving, environments.Remains(e, s.forKeepers(time.Time{}))
		return st
	}
	ops := s.operations()
	if len(e.Services) > 0 && !s.serves(api.ServiceProxy, ops) {
		st.Waiting = "the proxies"
	}
	for _, service := range e.Services {
		st.Services = append(st.Services, service.Name)
		st.URLs = append(st.URLs, service.URLs()...)
	}
	for _, service := range slices.Backward(e.Services) {
		if service.Trigger.Once() && !s.succeeded(s.runs, service) || service.Instances > 0 && !s.serves(service.Name, ops) {
			st.Waiting = "service " + service.Name
		}
		failure := s.failureOf(service, ops)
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
func (s state) serves(service string, ops []plan.Operation) bool {
	records := s.records()
	counts := func(a api.Assignment) bool { return a.Service == service && records[a.Node] != nil }
	late := func(a api.Assignment) bool { return counts(a) && !kind.Units(s.units).Done(a) }
	changes := slices.ContainsFunc(ops, func(op plan.Operation) bool { return counts(op.Assignment) })
	return !changes && slices.ContainsFunc(s.assignments, counts) && !slices.ContainsFunc(s.assignments, late)
}

// failureOf returns how the wanted version of a service has failed, or nil.
func (s state) failureOf(service api.Service, ops []plan.Operation) *api.EnvironmentFailure {
	if last := s.runs.Last[service.Name]; service.Trigger.Once() && last.Error != "" && isVersion(service, last.Version) {
		return &api.EnvironmentFailure{Service: service.Name, Log: last.Error}
	}
	for _, a := range s.onTrial(ops, plan.Observed{Changed: []string{service.Name}}) {
		if u := s.units[a.Node][a.Unit]; u.Failed() {
			return &api.EnvironmentFailure{Service: service.Name, Log: u.Message, Patience: service.Patience}
		}
	}
	return nil
}
