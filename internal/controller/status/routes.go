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
	"devctl/internal/kinds/kind"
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
	others := slices.Concat(sshKeyProblems(s), certificateProblems(certificates, now))
	return server.Reply(w, WithVerdict(st, s, now, others))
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
		if a.Instance != nil && !a.Once() && !a.Retires() {
			out.Instances = append(out.Instances, api.InstanceStatus{
				Service: a.Service, Number: a.Instance.Number, Node: a.Node, Unit: a.Unit, Ready: kind.Units(s.Units).Done(a),
			})
		}
	}
	slices.SortStableFunc(out.Instances, func(a, b api.InstanceStatus) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Number, b.Number))
	})

	assigned := s.Known()
	for _, name := range slices.Sorted(maps.Keys(s.Volumes)) {
		out.Volumes = append(out.Volumes, assigned.Volume(name))
	}
	return out
}
