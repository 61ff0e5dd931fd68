package patching

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
	"devctl/internal/kinds/kind"
)

const maxID = 64

// checkServers refuses a stack that does not run on the user's own servers.
func checkServers(s kind.State) error {
	if s.Deployment == nil || !s.Deployment.Facts().Installed {
		return kind.Refuse(http.StatusConflict, "`devctl outdated` and `devctl roll` update other machines.",
			"only a running stack on your own servers reboots them")
	}
	return nil
}

func (k keeper) getPlan(w http.ResponseWriter, _ *http.Request, s kind.State) error {
	if err := checkServers(s); err != nil {
		return err
	}

	plan := api.MaintenancePlan{Downtime: map[string][]string{}}
	for _, n := range s.Target().Nodes {
		plan.Downtime[n.Name] = downtime(s, n.Name)
	}
	return httpbody.OK(w, plan)
}

func (k keeper) postStart(w http.ResponseWriter, r *http.Request, req api.MaintenanceRequest) error {
	if req.ID == "" || len(req.ID) > maxID || strings.ContainsFunc(req.ID, isOdd) {
		return kind.Refuse(http.StatusBadRequest, "", "a maintenance needs an id of up to %d letters and digits", maxID)
	}
	m, err := k.start(r.Context(), api.Maintenance{ID: req.ID, Update: req.Update, Queue: req.Servers})
	if err != nil {
		return k.Explain(r.Context(), err)
	}
	k.Record(r, "maintenance of %s requested", strings.Join(m.Queue, ", "))
	return httpbody.OK(w, m)
}

// isOdd reports whether a character cannot be in an ID, which becomes an argument of a unit.
func isOdd(c rune) bool {
	return !('0' <= c && c <= '9' || 'A' <= c && c <= 'Z' || 'a' <= c && c <= 'z')
}

// start stores a maintenance of the servers in its queue, or of all. It returns the one with this ID if that exists.
func (k keeper) start(ctx context.Context, m api.Maintenance) (api.Maintenance, error) {
	s, err := k.Look(ctx)
	if err != nil {
		return m, err
	}
	if err := checkServers(s); err != nil {
		return m, err
	}
	if m.Queue, err = queue(s.Target(), s.Assignments, m.Queue); err != nil {
		return m, err
	}
	m.Step, m.Since = api.StepWait, s.Time.UTC()
	err = kind.Maintenance.Update(ctx, k.Store, func(stored *api.Maintenance) error {
		yields := stored.Scheduled && stored.Step == api.StepWait && !m.Scheduled
		switch {
		case stored.ID == m.ID:
			m = *stored
		case m.Scheduled && !isDue(s, *stored): // a user has come first
			return nil
		case stored.Server() != "" && !yields:
			return kind.Refuse(http.StatusConflict, "`devctl status` shows its progress, and `devctl reboot --cancel` ends it.",
				"the maintenance of %s is still in progress", stored.Server())
		}
		m.Window = cmp.Or(m.Window, stored.Window)
		*stored = m
		return nil
	})
	return m, err
}

// queue returns the wanted servers, or all. Those with primaries come last, so that these move only once.
func queue(d api.Target, current []api.Assignment, wanted []string) ([]string, error) {
	all := lists.Map(d.Nodes, func(n api.Identity) string { return n.Name })
	for _, name := range wanted {
		if !slices.Contains(all, name) {
			return nil, kind.Refuse(http.StatusNotFound, "", "there is no server %.80q%s (servers: %s)",
				name, suggest.Hint(name, all), strings.Join(all, ", "))
		}
	}
	all = lists.Filter(all, func(name string) bool { return len(wanted) == 0 || slices.Contains(wanted, name) })
	count := func(server string) int { return len(primaries(d, current, server)) }
	slices.SortStableFunc(all, func(a, b string) int { return count(a) - count(b) })
	return all, nil
}

// cancel ends the maintenance at once. An installation or a reboot that has begun continues on its server.
func (k keeper) cancel(w http.ResponseWriter, r *http.Request, s kind.State) error {
	if err := checkServers(s); err != nil {
		return err
	}
	err := kind.Maintenance.Change(r.Context(), k.Store, func(m *api.Maintenance) { *m = cancelled(*m, s.Time, "a user has cancelled it") })
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	k.Record(r, "maintenance cancelled")
	return httpbody.OK(w, struct{}{})
}

// cancelled returns a maintenance that has ended, and for which no alarm fires.
func cancelled(m api.Maintenance, now time.Time, reason string) api.Maintenance {
	if m.Server() != "" {
		m = failed(m, now, reason)
	}
	m.Step = api.StepWait
	return m
}
