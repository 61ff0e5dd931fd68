package deploy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/runs"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
)

// postControl restarts, stops or starts services. Each is a deployment, so instances change in the usual order.
func (h API) postControl(w http.ResponseWriter, r *http.Request, req api.ControlRequest, s state.State) error {
	if err := checkBase(s, req.Base); err != nil {
		return err
	}
	if err := checkControl(req, *s.WithEnvironments().Deployment); err != nil {
		return err
	}
	foreign, ofOthers := lists.Find(req.Services, func(name string) bool { return s.Owners().Of(name).App != s.App() })
	if ofOthers && s.App() != "" { // the owner's console may control all
		return kind.Refuse(http.StatusConflict, "", "service %s does not belong to app %s", foreign, s.App())
	}

	if req.Action == api.Start && len(s.Runs.Pauses) > 0 {
		err := store.Change(r.Context(), h, discovery.RunsKey, func(all *state.Runs) { runs.Unpause(all, req.Services) })
		if err != nil {
			return h.Unavailable(r.Context(), err)
		}
	}

	if slices.ContainsFunc(req.Services, s.InEnvironment) {
		if req.Base != s.Base() {
			return errOvertaken
		}
		if err := h.controlEnvironments(r.Context(), req); err != nil {
			return h.Unavailable(r.Context(), err)
		}
		h.Record(r, "%s of %s requested", req.Action, strings.Join(req.Services, ", "))
	}
	if !slices.ContainsFunc(req.Services, func(name string) bool { return !s.InEnvironment(name) }) {
		return server.Reply(w, api.DeployResponse{Revision: s.Base(), Seq: s.Told.Seq})
	}

	restart := req.Base // so a repeated request restarts nothing
	if ofOthers {
		restart = s.Deployed // the base stays the same
	}
	d := *s.Deployment
	d.Services = controlled(d.Services, req, restart)
	meant := intentOf(r, s, d)
	meant.control = &req
	return h.deployWith(w, r, s, api.DeployRequest{Deployment: d, Base: req.Base}, meant)
}

func checkControl(req api.ControlRequest, d api.Deployment) error {
	if !slices.Contains([]api.Action{api.Restart, api.Stop, api.Start}, req.Action) {
		return kind.Refuse(http.StatusBadRequest, "", "%q is not an action: use restart, stop or start", req.Action)
	}
	for _, name := range req.Services {
		switch service := d.Service(name); {
		case service == nil:
			return kind.Refuse(http.StatusConflict, "`devctl service list` shows all.", "there is no service %q", name)
		case service.Trigger.Once():
			return kind.Refuse(http.StatusConflict, "`devctl run "+name+"` runs it now.",
				"cannot %s task %s, which only runs once for each version", req.Action, name)
		case service.Trigger != nil && req.Action == api.Restart:
			return kind.Refuse(http.StatusConflict, "`devctl run "+name+"` runs it now.",
				"cannot restart task %s, which ends by itself", name)
		}
	}
	return nil
}

// controlled returns the services after a request. restart is a text that differs for each restart.
func controlled(services []api.Service, req api.ControlRequest, restart string) []api.Service {
	services = slices.Clone(services)
	for i, s := range services {
		if !slices.Contains(req.Services, s.Name) {
			continue
		}
		services[i].Control.Stopped = req.Action == api.Stop
		if req.Action == api.Restart {
			services[i].Control.Restarted = restart
		}
	}
	return services
}

// controlEnvironments applies a request to the services of environments.
func (h API) controlEnvironments(ctx context.Context, req api.ControlRequest) error {
	for range store.Attempts {
		s, err := h.Read(ctx)
		if err != nil {
			return err
		}
		all := slices.Clone(s.Environments())
		for i, e := range all {
			all[i].Services = controlled(e.Services, req, fmt.Sprint(s.Revision))
		}
		if stored, err := h.storeEnvironments(ctx, s, all, nil); stored || err != nil {
			return err
		}
	}
	return errors.New("too many concurrent changes")
}
