package runs

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// API lets users start runs, pause services for their migrations, and mark services for their watchers.
type API struct{ server.Backend }

// Routes returns its part of the controllers' API.
func (h API) Routes() []kind.Route {
	return []kind.Route{
		{Method: http.MethodPost, Path: api.PathRun, Role: api.Operator, Changes: kind.NoData, Handle: server.WithState(h, h.postRun)},
		{Method: http.MethodPut, Path: api.PathMark, Role: api.Operator, Changes: kind.NoData, Handle: server.WithState(h, h.putMark)},
		{Method: http.MethodPut, Path: api.PathPause, Role: api.Operator, Changes: kind.NoData, Handle: server.WithState(h, h.putPause)},
	}
}

// postRun lets a service run once, now. It responds with the run. Any service can have a held one.
func (h API) postRun(w http.ResponseWriter, r *http.Request, req api.RunRequest, cluster state.State) error {
	cluster = cluster.WithEnvironments()
	service := cluster.Deployment.Service(req.Service)
	if service == nil || service.Trigger == nil && !req.Hold {
		return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("there is no service %q that ends by itself", req.Service)}
	}
	if service.Control.Stopped && !req.Hold {
		hint := "`devctl service start " + req.Service + "` lets it run again."
		return kind.Refuse(http.StatusConflict, hint, "task %s is stopped", req.Service)
	}

	alone := cluster.Deployment.With(cluster.Facts())
	alone.Services = []api.Service{*service}
	if err := kinds.CheckLostVolumes(nil, alone); err != nil {
		return err
	}

	var run api.Run
	err := store.Update(r.Context(), h, discovery.RunsKey, func(all *state.Runs) error {
		// One run may wait behind a held one, whose command may have just ended.
		due := slices.DeleteFunc(slices.Clone(all.Due), func(run api.Run) bool { return run.Service != req.Service })
		if len(due) > 1 || len(due) == 1 && !due[0].Hold {
			message := fmt.Sprintf("%s runs already, on %s", req.Service, cmp.Or(due[0].Node, "no worker yet"))
			return &api.Error{Status: http.StatusConflict, Message: message}
		}

		now := cluster.Now(h.Self.Name, time.Now()).UTC().Truncate(time.Second)
		add(all, cluster, api.Run{Service: req.Service, Time: now, Reason: "somebody asked for it", Hold: req.Hold})
		run = all.Due[len(all.Due)-1]
		return nil
	})
	if refusal, ok := errors.AsType[*api.Error](err); ok {
		return refusal
	}
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}

	h.Record(r, "run of %s requested", req.Service)
	return server.Reply(w, run)
}

// putMark sets the state of a service that its watchers get.
func (h API) putMark(w http.ResponseWriter, r *http.Request, req api.MarkRequest, s state.State) error {
	switch service := s.Deployment.Service(req.Service); {
	case service == nil || service.Trigger != nil:
		return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("there is no service %q that runs all the time", req.Service)}
	case !slices.Contains([]string{api.MarkUp, api.MarkDown, api.MarkAuto}, req.State):
		return &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("invalid state %q", req.State)}
	}
	err := store.Change(r.Context(), h, discovery.RunsKey, func(all *state.Runs) {
		if all.Marks == nil {
			all.Marks = map[string]string{}
		}
		all.Marks[req.Service] = req.State
		if req.State == api.MarkAuto {
			delete(all.Marks, req.Service)
		}
	})
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	h.Record(r, "%s marked as %s", req.Service, req.State)
	return server.Reply(w, struct{}{})
}
