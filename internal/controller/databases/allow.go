package databases

import (
	"net/http"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
)

// API lets users allow the changes that Check and the Guard refuse.
type API struct{ server.Backend }

// Routes returns its part of the controllers' API.
func (h API) Routes() []kind.Route {
	return []kind.Route{
		{Method: http.MethodPost, Path: api.PathAllow, Role: api.Operator, Changes: kind.NoData, Handle: server.WithState(h, h.postAllow)},
	}
}

// postAllow allows a change for all volumes that a service has used last. The service need not be deployed any longer.
func (h API) postAllow(w http.ResponseWriter, r *http.Request, req api.AllowRequest, s state.State) error {
	switch {
	case !slices.Contains(api.DatabaseChanges(), req.Change):
		return kind.Refuse(http.StatusBadRequest, "", "cannot allow %.40q: use one of %q", req.Change, api.DatabaseChanges())
	case len(s.DatabasesOf(req.Service)) == 0:
		return kind.Refuse(http.StatusConflict, "Use the name from the error of the deployment.",
			"no service %.80q has run a database on a volume", req.Service)
	case s.App() != "" && s.Owners().Of(req.Service).App != s.App():
		return kind.Refuse(http.StatusConflict, "", "service %s does not belong to app %s", req.Service, s.App())
	}

	err := store.Change(r.Context(), h, discovery.DatabasesKey, func(all *state.Databases) {
		for volume, d := range *all {
			if d.Service == req.Service {
				(*all)[volume] = Allow(d, req.Change)
			}
		}
	})
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}

	h.Record(r, "%s allowed for %s", req.Change, req.Service)
	return server.Reply(w, struct{}{})
}

// Allow returns a record after a user has allowed a change.
func Allow(d state.Database, change api.DatabaseChange) state.Database {
	if change == api.FirstStart {
		d.FirstStarts = nil
	} else {
		d.Allowed = lists.Union(d.Allowed, []api.DatabaseChange{change})
	}
	return d
}
