package runs

import (
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
)

// maxCause limits the text that names a pause, in bytes.
const maxCause = 200

// putPause starts, renews or releases a pause.
func (h API) putPause(w http.ResponseWriter, r *http.Request, req api.PauseRequest, cluster state.State) error {
	if req.Cause == "" || len(req.Cause) > maxCause {
		return kind.Refuse(http.StatusBadRequest, "", "a pause needs a cause of up to %d bytes", maxCause)
	}
	if cluster.Deployment == nil {
		return server.Reply(w, api.Pause{})
	}

	cluster = cluster.WithEnvironments()
	var pause api.Pause
	err := store.Change(r.Context(), h, discovery.RunsKey, func(all *state.Runs) {
		pause = setPause(all, *cluster.Deployment, req, cluster.Now(h.Self.Name, time.Now()))
	})
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}

	if !req.Hold && len(pause.Migrations) > 0 {
		h.Record(r, "migrations requested after %q", req.Cause)
	}
	pause.Running = lists.Filter(pause.Services, func(name string) bool { return stillRuns(cluster, name) })
	return server.Reply(w, pause)
}

// setPause replaces the pause with the cause of a request, and returns the new one. It is empty without migrations.
func setPause(runs *state.Runs, d api.Deployment, req api.PauseRequest, now time.Time) api.Pause {
	runs.Pauses = lists.Filter(runs.Pauses, func(p api.Pause) bool { return p.Cause != req.Cause })
	pause := api.Pause{Cause: req.Cause, Migrations: migrationsAmong(d, req.Services), After: runs.Number}
	if len(pause.Migrations) == 0 {
		return api.Pause{}
	}

	for _, service := range d.Services {
		if slices.Contains(req.Services, service.Name) && !slices.Contains(pause.Migrations, service.Name) {
			pause.Services = append(pause.Services, service.Name)
		}
	}
	if req.Hold {
		pause.HeldUntil = now.Add(api.PauseHold).UTC()
	}
	runs.Pauses = append(runs.Pauses, pause)
	return pause
}

// migrationsAmong returns the tasks that run once and that a service waits for, each after those that it waits for.
// A seed would add its rows to the new data, so it is not one of them.
func migrationsAmong(d api.Deployment, names []string) (ordered []string) {
	visited := map[string]bool{}
	var visit func(api.Service)
	visit = func(service api.Service) {
		for _, on := range service.DependsOn {
			next := d.Service(on.Service)
			if next == nil || visited[next.Name] {
				continue
			}
			visited[next.Name] = true
			visit(*next)
			if next.Trigger.Once() && !next.Trigger.Seed && slices.Contains(names, next.Name) {
				ordered = append(ordered, next.Name)
			}
		}
	}

	for _, service := range d.Services {
		visit(service)
	}
	return ordered
}

// stillRuns reports whether a live node has a container of a service, or may start one.
func stillRuns(cluster state.State, service string) bool {
	holds := map[string]bool{} // they run no program of the service
	for _, a := range cluster.Assignments {
		if _, live := cluster.Node(a.Node); !live || a.Service != service || a.Instance == nil {
			continue
		}
		isHeld := func(run api.Run) bool { return run.Hold && a.Once() && run.Number == a.Instance.Run }
		if holds[a.Unit] = slices.ContainsFunc(cluster.Runs.Due, isHeld); !holds[a.Unit] {
			return true
		}
	}

	for _, node := range cluster.Nodes {
		for name, unit := range cluster.Units[node.Name] {
			ended := unit.Active == "inactive" || unit.Active == "failed"
			if owner.ServiceOf(name) == service && !holds[name] && !ended {
				return true
			}
		}
	}
	return false
}

// advancePauses runs the migrations of each pause that is no longer held, and ends it after the last one.
func advancePauses(runs *state.Runs, cluster state.State, now time.Time) {
	var left []api.Pause
	for _, pause := range runs.Pauses {
		held := now.Before(pause.HeldUntil) && pause.HeldUntil.Sub(now) < 2*api.PauseHold // or the clock was wrong
		if held || migrate(&pause, runs, cluster, now) {
			left = append(left, pause)
		}
	}
	runs.Pauses = left
}

// migrate adds a run for the next migration of a pause, unless it has one. It reports whether any migration is left.
func migrate(pause *api.Pause, runs *state.Runs, cluster state.State, now time.Time) bool {
	if !pause.HeldUntil.IsZero() { // its command has died, perhaps after it has replaced the data
		pause.HeldUntil = time.Time{}
		pause.After = runs.Number
	}

	for ; len(pause.Migrations) > 0; pause.Migrations = pause.Migrations[1:] {
		name := pause.Migrations[0]
		if task := cluster.Deployment.Service(name); task == nil || !task.Trigger.Once() {
			continue
		}

		last := runs.Last[name]
		hasRun := last.Number > pause.After
		if hasRun && last.Error == "" {
			pause.After = last.Number
			continue
		}

		counts := func(run api.Run) bool { return run.Service == name && !run.Hold && run.Number > pause.After }
		isDue := slices.ContainsFunc(runs.Due, counts)
		pause.Failed = hasRun && !isDue
		if !hasRun && !isDue {
			add(runs, cluster, api.Run{Service: name, Time: now, Reason: pause.Cause})
		}
		return true
	}
	return false
}

// Unpause takes services out of all pauses, because a user has started them.
func Unpause(runs *state.Runs, services []string) {
	for i, pause := range runs.Pauses {
		runs.Pauses[i].Services = lists.Without(pause.Services, services)
	}
}
