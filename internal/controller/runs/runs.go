// Package runs decides when and where tasks run: for a new version, a schedule, a watched service or a user.
package runs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// maxDue is how many runs may wait. It keeps the record small if a service goes up and down all the time.
const maxDue = 500

// The record contains what nodes report. These limits, in bytes, keep it smaller than the largest value that etcd accepts.
const (
	maxReason = 400
	maxError  = 4000
)

// maxJump is how far the clock may jump back without a schedule repeating its runs.
const maxJump = 24 * time.Hour

// Keep notes which runs have ended, and which are due.
func Keep(ctx context.Context, term *store.Term, cluster *state.State) ([]api.Event, error) {
	next, _ := Next(cluster.Runs, *cluster, term.Now())
	if state.Encode(next) == state.Encode(cluster.Runs) {
		return nil, nil
	}

	var emitted []api.Event
	err := store.Change(ctx, term, discovery.RunsKey, func(stored *state.Runs) {
		next, emitted = Next(*stored, *cluster, term.Now())
		*stored = next
	})
	if err != nil {
		return nil, fmt.Errorf("store which services have to run once: %w", err)
	}
	cluster.Runs = next // not earlier: a run whose end is not stored must keep its assignment, or it would start again
	return emitted, nil
}

// Next returns the runs after what the state shows, at the given time.
func Next(runs state.Runs, cluster state.State, now time.Time) (state.Runs, []api.Event) {
	cluster = cluster.WithEnvironments()
	runs.Due = slices.Clone(runs.Due)
	runs.Marks = maps.Clone(runs.Marks)
	maps.DeleteFunc(runs.Marks, func(service, _ string) bool { return cluster.Deployment.Service(service) == nil })

	emitted := removeEnded(&runs, cluster, now)
	now = now.UTC().Truncate(time.Second)
	addNew(&runs, cluster, now)
	advancePauses(&runs, cluster, now)
	addScheduled(&runs, cluster, now)
	emitted = append(emitted, addWatchers(&runs, cluster, now)...)
	addCalled(&runs, cluster, now)
	place(&runs, cluster, now)
	return runs, emitted
}

// removeEnded removes the runs that have ended, or whose service is gone, stopped or has another version.
func removeEnded(runs *state.Runs, cluster state.State, now time.Time) []api.Event {
	last, succeeded := resultsToKeep(*runs, cluster)

	var emitted []api.Event
	runs.Due = slices.DeleteFunc(runs.Due, func(run api.Run) bool {
		service := cluster.Deployment.Service(run.Service)
		if service == nil || service.Trigger == nil && !run.Hold {
			return true
		}
		a, unit, ended := endOf(cluster, run)
		if !ended {
			return cluster.Obsolete(run)
		}
		if run.Hold {
			return true
		}

		run.Node = a.Node // its volume may have taken it elsewhere
		result := api.RunResult{Run: run, Ended: now}
		event := api.Event{Node: a.Node, Unit: a.Unit}
		if unit.Ready() {
			succeeded[run.Service] = cmp.Or(state.SeedMark(*service, cluster.Environments()), run.Version)
			event.Level = kind.Info
			event.Message = fmt.Sprintf("%s has run on %s: %s", run.Service, a.Node, run.Reason)
		} else {
			result.Error = cmp.Or(api.Tail(unit.Message, maxError), "it has no log")
			result.Succeeded = last[run.Service].LastSuccess()
			event.Level = kind.Error
			event.Message = fmt.Sprintf("%s failed on %s%s", run.Service, a.Node, state.Because(unit.Message))
		}
		last[run.Service] = result
		emitted = append(emitted, event)
		return true
	})

	runs.Last = last
	runs.Succeeded = succeeded
	return emitted
}

// resultsToKeep returns the entries of runs.Last and runs.Succeeded that still matter.
func resultsToKeep(runs state.Runs, cluster state.State) (last map[string]api.RunResult, succeeded map[string]string) {
	last = map[string]api.RunResult{}
	succeeded = map[string]string{}

	// A rollback has removed tasks, and they may come back.
	worked := cluster.Worked
	if worked != nil && (worked.Undone != nil || len(worked.UndoneOfApps) > 0 || len(cluster.Changed()) > 0) {
		maps.Copy(succeeded, runs.Succeeded)
	}

	for _, service := range cluster.Deployment.Services {
		if service.Trigger == nil {
			continue
		}
		if version, known := runs.Succeeded[service.Name]; known {
			succeeded[service.Name] = version
		}
		// If another version has failed, it may run again when it is deployed again.
		result, known := runs.Last[service.Name]
		if known && (!service.Trigger.Once() || result.Version == state.VersionOf(service)) {
			last[service.Name] = result
		}
	}
	return last, succeeded
}

// endOf returns the assignment of a run and the state of its unit, and whether the run has ended by itself.
func endOf(cluster state.State, run api.Run) (a api.Assignment, unit api.UnitStatus, ended bool) {
	a, assigned := lists.Find(cluster.Assignments, func(a api.Assignment) bool {
		return a.Once() && a.Instance.Run == run.Number
	})
	if !assigned {
		return a, unit, false
	}

	unit, known := cluster.Units[a.Node][a.Unit]
	exited := unit.Ready() || unit.Active == "failed"
	return a, unit, known && unit.Hash == a.Hash && exited && !units.IsHalted(a.Text)
}

// addNew adds a run for each new version of a service that has no other reason to run. One that has failed does not run
// again by itself.
func addNew(runs *state.Runs, cluster state.State, now time.Time) {
	for _, service := range cluster.Deployment.Services {
		if !service.Trigger.Once() {
			continue
		}
		if cluster.Succeeded(*runs, service) || runs.Last[service.Name].Version == state.VersionOf(service) {
			continue
		}

		isDue := func(run api.Run) bool { return run.Service == service.Name && run.Version == state.VersionOf(service) }
		if !slices.ContainsFunc(runs.Due, isDue) {
			add(runs, cluster, api.Run{Service: service.Name, Time: now, Reason: "it is new"})
		}
	}
}

// addScheduled adds the runs whose time has come. If nobody led at that time, or the run before was not over, a service runs
// once, late.
func addScheduled(runs *state.Runs, cluster state.State, now time.Time) {
	schedules := map[string]state.Tick{}
	for _, service := range cluster.Deployment.Services {
		if service.Trigger == nil || service.Trigger.Schedule == "" {
			continue
		}
		times, err := kinds.Times(*service.Trigger)
		if err != nil { // devctl has checked it
			continue
		}

		tick := runs.Schedules[service.Name]
		schedule := service.Trigger.Schedule
		if zone := service.Trigger.TimeZone; zone != "" {
			schedule += " " + zone // in another zone, it starts from now too
		}
		if tick.Schedule != schedule || tick.Until.After(now) { // the clock was wrong
			tick.Schedule = schedule
			tick.Until = now
		}

		due := times.Next(tick.Until)
		if !due.After(tick.Ran) && tick.Ran.Sub(now) < maxJump { // the clock has jumped back
			due = times.Next(tick.Ran)
		}
		if !due.IsZero() && !due.After(now) && runs.First(service.Name) == nil {
			add(runs, cluster, api.Run{Service: service.Name, Time: due, Reason: "its schedule"})
			tick.Until = now
			tick.Ran = due
		}
		schedules[service.Name] = tick
	}
	runs.Schedules = schedules
}

// addCalled adds the runs for alarms that have started or ended.
func addCalled(runs *state.Runs, cluster state.State, now time.Time) {
	var due []api.Run
	runs.Calls, due = kinds.NextCalls(runs.Calls, *cluster.Deployment, cluster.Values, len(runs.Due), now)
	for _, run := range due {
		add(runs, cluster, run)
	}
}

// add adds a run with the next number. A stopped task skips it, so that no runs pile up until its start.
func add(runs *state.Runs, cluster state.State, run api.Run) {
	if !run.Hold {
		task := cluster.Deployment.Service(run.Service)
		if task.Control.Stopped {
			return
		}
		run.Version = state.VersionOf(*task)
	}

	runs.Number++
	run.Number = runs.Number
	runs.Due = append(runs.Due, run)
}

// place chooses a live worker for each run that is next. A drained worker only gets runs if there is no other one.
func place(runs *state.Runs, cluster state.State, now time.Time) {
	expects := cluster.Expected()
	var live []string
	for _, node := range cluster.Nodes {
		if node.Has(api.RoleWorker) && !node.Leaving && expects(node.Name) && !cluster.Deployment.IsSpare(node.Name) {
			live = append(live, node.Name)
		}
	}

	drained := cluster.Avoided()
	undrained := slices.DeleteFunc(slices.Clone(live), func(name string) bool { return slices.Contains(drained, name) })
	if len(undrained) > 0 {
		live = undrained
	}

	busy := map[string]bool{}
	for i, run := range runs.Due {
		if len(live) > 0 && !busy[run.Service] && (run.Node == "" || !expects(run.Node) || abandons(cluster, run, now)) {
			runs.Due[i].Node = live[int(run.Number)%len(live)]
		}
		busy[run.Service] = true
	}
}

// WorkerTimeout is how long a run waits for a worker that does not respond. It may have ended there, and a reboot is
// usually over by then.
const WorkerTimeout = time.Minute

// abandons reports whether a run gives up its worker.
func abandons(cluster state.State, run api.Run, now time.Time) bool {
	if _, live := cluster.Node(run.Node); live {
		return false
	}
	assigned := func(a api.Assignment) bool { return a.Once() && a.Instance.Run == run.Number }
	since := cluster.Told.Nodes[run.Node].Silent
	return !slices.ContainsFunc(cluster.Assignments, assigned) || !since.IsZero() && now.Sub(since) >= WorkerTimeout
}
