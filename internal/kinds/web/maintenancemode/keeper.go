package maintenancemode

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// maxMessage is the limit in characters. Each proxy has a copy for each hostname.
const maxMessage = 500

var validHash = regexp.MustCompile(`^([0-9a-f]{64})?$`)

type keeper struct{ kind.Controller }

func newKeeper(c kind.Controller) kind.Keeper {
	k := keeper{c}
	return kind.Keeper{Key: key, Wakes: true, Latest: &kind.Latest{}, Routes: []kind.Route{
		{Method: http.MethodGet, Path: api.PathMaintenanceMode, Role: api.Viewer, Handle: c.WithState(get)},
		{Method: http.MethodPut, Path: api.PathMaintenanceMode, Role: api.Operator, Changes: kind.NoData, Handle: c.WithState(k.put)},
	}}
}

func get(w http.ResponseWriter, _ *http.Request, s kind.State) error {
	if s.Deployment == nil {
		return httpbody.OK(w, api.MaintenanceMode{})
	}
	return httpbody.OK(w, modeOf(s, key.In(s.Values)))
}

// modeOf returns the hostnames with these pages, and the responding nodes whose proxies do not have them yet.
func modeOf(s kind.State, all pages) api.MaintenanceMode {
	wanted := all.byHost(s.Target().Deployment)
	file := wanted.File()
	mode := api.MaintenanceMode{Hosts: hostsIn(wanted)}
	for _, a := range s.Assignments {
		has, servesHosts := lists.Find(a.Files, func(f api.File) bool { return f.Path == file.Path })
		if a.Unit == units.ServicesProxyName && servesHosts && s.Live(a.Node) && (has.Content != file.Content || !s.Done(a)) {
			mode.Waiting = append(mode.Waiting, a.Node)
		}
	}
	return mode
}

func (k keeper) put(w http.ResponseWriter, r *http.Request, s kind.State) error {
	var req api.MaintenanceModeRequest
	if err := httpbody.ReadJSON(r, &req); err != nil {
		return err
	}
	if s.Deployment == nil {
		return kind.Refuse(http.StatusConflict, "Run `devctl up` first.", "nothing is deployed")
	}
	d, app := s.Target().Deployment, r.Header.Get(api.AppHeader)
	if err := check(req, hostsOf(d, app)); err != nil {
		return err
	}

	var stored pages
	var changed []string
	err := key.Change(r.Context(), k.Store, func(all *pages) {
		stored, changed = all.after(d, app, req)
		*all = stored
	})
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}

	if len(changed) > 0 {
		state := "off"
		if req.On {
			state = "on"
		}
		k.Record(r, "switched maintenance mode %s for %s", state, strings.Join(changed, ", "))
	}
	mode := modeOf(s, stored)
	mode.Changed = changed
	return httpbody.OK(w, mode)
}

// check refuses a request, unless it is valid for a caller with these hostnames.
func check(req api.MaintenanceModeRequest, own []string) error {
	if len(own) == 0 && (req.On || len(req.Hosts) > 0) {
		return kind.Refuse(http.StatusConflict, "To stop a service instead, run `devctl service stop SERVICE`.",
			"maintenance mode needs a hostname, and your services have none of their own")
	}
	for _, host := range req.Hosts {
		if !slices.Contains(own, host) {
			return kind.Refuse(http.StatusNotFound, "Your hostnames are "+strings.Join(own, ", ")+".", "%.100q is not one of your hostnames", host)
		}
	}
	if utf8.RuneCountInString(req.Message) > maxMessage {
		return kind.Refuse(http.StatusBadRequest, "Shorten it, or give the service an error_page.", "the message has more than %d characters", maxMessage)
	}
	if !validHash.MatchString(req.KeyHash) {
		return kind.Refuse(http.StatusBadRequest, "", "keyHash must be a SHA-256 in lower-case hexadecimal")
	}
	return nil
}
