package status

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
)

// API answers viewers.
type API struct {
	server.Backend
	CAExpires     time.Time
	NodeMetrics   func(ctx context.Context, w http.ResponseWriter, node, unit string) error
	SnapshotEvery time.Duration
}

// Routes returns its part of the controllers' API.
func (h API) Routes() []kind.Route {
	return []kind.Route{
		{Method: http.MethodGet, Path: api.PathEnvironments, Role: api.Viewer, Handle: h.getEnvironments},
		{Method: http.MethodGet, Path: api.PathStatus, Role: api.Viewer, Handle: h.getStatus},
		{Method: http.MethodGet, Path: api.PathInventory, Role: api.Viewer, Handle: h.getInventory},
		{Method: http.MethodGet, Path: api.PathHealth, Role: api.Viewer, Handle: h.getHealth},
		{Method: http.MethodGet, Path: api.PathMetrics, Role: api.Viewer, Foreign: true, Scraped: true, Handle: h.getMetrics},
	}
}

func (h API) getHealth(w http.ResponseWriter, _ *http.Request) error {
	return server.Reply(w, api.Health{Node: h.Self.Name, Version: version.Version, Leader: h.Leading.Load()})
}

// Latest returns the latest state, and its status with etcd's members.
func Latest(ctx context.Context, db *store.Store) (state.State, api.Status, error) {
	s, err := db.Read(ctx)
	if err != nil {
		return s, api.Status{}, err
	}
	st, err := withEtcd(ctx, db, s)
	return s, st, err
}

func withEtcd(ctx context.Context, db *store.Store, s state.State) (api.Status, error) {
	st := Of(s, db.Self.Stack, s.Now(db.Self.Name, time.Now()))
	err := AddEtcd(ctx, db, s, &st)
	return st, err
}

// Judged returns the latest status with its verdict. It does not cover certificates.
func Judged(ctx context.Context, db *store.Store) (api.Status, error) {
	s, st, err := Latest(ctx, db)
	if err != nil {
		return st, err
	}
	now := s.Now(db.Self.Name, time.Now())
	return WithVerdict(st, s, now, warnings(db.Keepers, s, now)), nil
}

func (h API) getStatus(w http.ResponseWriter, r *http.Request) error {
	s, err := h.Read(r.Context())
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	if s, err = server.ForApp(r, s); err != nil {
		return err
	}
	st, err := withEtcd(r.Context(), h.Store, s)
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	now := s.Now(h.Self.Name, time.Now())
	certificates := certificates(s, h.CAExpires, server.CertificateOf(r))
	st.Certificate, st.Scaling = certificates[0], s.ScalingStatus()
	others := slices.Concat(warnings(h.Keepers, s, now), sshKeyProblems(s), certificateProblems(certificates, now))
	return server.Reply(w, WithVerdict(st, s, now, others))
}

// warnings returns those of the keepers, and why there is no new snapshot.
func warnings(keepers []kind.Keeper, s state.State, now time.Time) (out []string) {
	for _, k := range keepers {
		if k.Warnings != nil {
			out = append(out, k.Warnings(s.ForKeepers(now))...)
		}
	}
	if problem := kind.Backups.In(s.Values).SnapshotProblem; problem != "" && s.Deployment != nil {
		out = append(out, "etcd's last snapshot failed: "+problem)
	}
	return out
}

func (h API) getInventory(w http.ResponseWriter, r *http.Request) error {
	s, err := h.Look(r.Context())
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	return server.Reply(w, inventory(s.WithEnvironments()))
}

// inventory returns what viewers may know about services and volumes.
func inventory(s state.State) api.Inventory {
	out := api.Inventory{
		Services: []api.ServiceOutline{}, Instances: []api.InstanceStatus{}, Volumes: []api.VolumeStatus{}, Drained: []string{},
	}
	if s.Deployment == nil {
		return out
	}
	out.Drained = append(out.Drained, s.Drained()...)
	for _, service := range s.Deployment.Services {
		out.Services = append(out.Services, service.Outline())
	}
	for _, a := range s.Assignments {
		if a.Instance != nil && !a.Once() {
			out.Instances = append(out.Instances, api.InstanceStatus{
				Service: a.Service, Number: a.Instance.Number, Node: a.Node, Unit: a.Unit, Ready: kind.Units(s.Units).Done(a),
			})
		}
	}
	slices.SortStableFunc(out.Instances, func(a, b api.InstanceStatus) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Number, b.Number))
	})
	assigned := api.Assigned{Deployment: s.Deployment, Assignments: s.Assignments, Volumes: s.Volumes}
	kinds.Describe(&assigned, s.Target(), s.Nodes)
	for _, name := range slices.Sorted(maps.Keys(s.Volumes)) {
		out.Volumes = append(out.Volumes, assigned.Volume(name))
	}
	return out
}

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
		if !asWanted(s, service, ops) {
			st.Waiting = "service " + service.Name
			st.Pending = append(st.Pending, service.Name)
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

// asWanted reports whether a service of an environment is in its wanted state: finished, stopped or serving.
func asWanted(s state.State, service api.Service, ops []plan.Operation) bool {
	switch {
	case service.Trigger.Once():
		return s.Succeeded(s.Runs, service)
	case service.Control.Stopped:
		records := s.Records()
		return !slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool {
			return a.Service == service.Name && records[a.Node] != nil
		})
	}
	return service.Instances == 0 || serves(s, service.Name, ops)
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
			return environmentFailure(s, service, u)
		}
	}
	return nil
}
