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
func Keep(ctx context.Context, term *store.Term, s *state.State) ([]api.Event, error) {
	next, _ := Next(s.Runs, *s, term.Now())
	if state.Encode(next) == state.Encode(s.Runs) {
		return nil, nil
	}
	var news []api.Event
	err := store.Change(ctx, term, discovery.RunsKey, func(r *state.Runs) {
		next, news = Next(*r, *s, term.Now())
		*r = next
	})
	if err != nil {
		return nil, fmt.Errorf("store which services have to run once: %w", err)
	}
	s.Runs = next // not earlier: a run whose end is not stored must keep its assignment, or it would start again
	return news, nil
}

// Next returns the runs after what the state shows, at the given time.
func Next(r state.Runs, s state.State, now time.Time) (state.Runs, []api.Event) {
	s = s.WithEnvironments()
	r.Due, r.Marks = slices.Clone(r.Due), maps.Clone(r.Marks)
	maps.DeleteFunc(r.Marks, func(service, _ string) bool { return s.Deployment.Service(service) == nil })
	news := removeEnded(&r, s, now)
	now = now.UTC().Truncate(time.Second)
	addNew(&r, s, now)
	addScheduled(&r, s, now)
	news = append(news, addWatchers(&r, s, now)...)
	addCalled(&r, s, now)
	place(&r, s, now)
	return r, news
}

// removeEnded removes the runs that have ended, or whose service or version is gone.
func removeEnded(r *state.Runs, s state.State, now time.Time) []api.Event {
	var news []api.Event
	last, succeeded := map[string]api.RunResult{}, map[string]string{}
	if s.Worked != nil && (s.Worked.Undone != nil || len(s.Worked.UndoneOfApps) > 0 || len(s.Changed()) > 0) { // a rollback has removed them, and they may come back
		maps.Copy(succeeded, r.Succeeded)
	}
	for _, service := range s.Deployment.Services {
		if version, known := r.Succeeded[service.Name]; known && service.Trigger != nil {
			succeeded[service.Name] = version
		}
		// If another version has failed, it may run again when it is deployed again.
		if result, known := r.Last[service.Name]; known && service.Trigger != nil && (!service.Trigger.Once() || state.IsVersion(service, result.Version)) {
			last[service.Name] = result
		}
	}
	r.Due = slices.DeleteFunc(r.Due, func(run api.Run) bool {
		service := s.Deployment.Service(run.Service)
		if service == nil || service.Trigger == nil && !run.Hold {
			return true
		}
		a, assigned := lists.Find(s.Assignments, func(a api.Assignment) bool { return a.Once() && a.Instance.Run == run.Number })
		outdated := s.Obsolete(run)
		if !assigned {
			return outdated
		}
		u, known := s.Units[a.Node][a.Unit]
		if !known || u.Hash != a.Hash || !u.Ready() && u.Active != "failed" || units.IsHalted(a.Text) {
			return outdated
		}
		if run.Hold {
			return true
		}
		run.Node = a.Node // its volume may have taken it elsewhere
		result := api.RunResult{Run: run, Ended: now}
		event := api.Event{Level: kind.Info, Node: a.Node, Unit: a.Unit, Message: fmt.Sprintf("%s has run on %s: %s", run.Service, a.Node, run.Reason)}
		if u.Ready() {
			succeeded[run.Service] = cmp.Or(state.SeedMark(*service, s.Environments()), run.Version)
		} else {
			result.Error = cmp.Or(api.Tail(u.Message, maxError), "it has no log")
			event.Level, event.Message = kind.Error, fmt.Sprintf("%s failed on %s%s", run.Service, a.Node, state.Because(u.Message))
		}
		last[run.Service] = result
		news = append(news, event)
		return true
	})
	r.Last, r.Succeeded = last, succeeded
	return news
}

// addNew adds a run for each new version of a service that has no other reason to run. One that has failed does not run
// again by itself.
func addNew(r *state.Runs, s state.State, now time.Time) {
	for _, service := range s.Deployment.Services {
		if !service.Trigger.Once() {
			continue
		}
		if s.Succeeded(*r, service) || state.IsVersion(service, r.Last[service.Name].Version) {
			continue
		}
		if !slices.ContainsFunc(r.Due, func(run api.Run) bool { return run.Service == service.Name && state.IsVersion(service, run.Version) }) {
			add(r, s, api.Run{Service: service.Name, Time: now, Reason: "it is new"})
		}
	}
}

// addScheduled adds the runs whose time has come. If nobody led at that time, or the run before was not over, a service runs
// once, late.
func addScheduled(r *state.Runs, s state.State, now time.Time) {
	schedules := map[string]state.Tick{}
	for _, service := range s.Deployment.Services {
		if service.Trigger == nil || service.Trigger.Schedule == "" {
			continue
		}
		times, err := kinds.Times(*service.Trigger)
		if err != nil { // devctl has checked it
			continue
		}
		t := r.Schedules[service.Name]
		schedule := service.Trigger.Schedule
		if zone := service.Trigger.TimeZone; zone != "" {
			schedule += " " + zone // in another zone, it starts from now too
		}
		if t.Schedule != schedule || t.Until.After(now) { // the clock was wrong
			t.Schedule, t.Until = schedule, now
		}
		due := times.Next(t.Until)
		if !due.After(t.Ran) && t.Ran.Sub(now) < maxJump { // the clock has jumped back
			due = times.Next(t.Ran)
		}
		if !due.IsZero() && !due.After(now) && r.First(service.Name) == nil {
			add(r, s, api.Run{Service: service.Name, Time: due, Reason: "its schedule"})
			t.Until, t.Ran = now, due
		}
		schedules[service.Name] = t
	}
	r.Schedules = schedules
}

// addCalled adds the runs for alarms that have started or ended.
func addCalled(r *state.Runs, s state.State, now time.Time) {
	var due []api.Run
	r.Calls, due = kinds.NextCalls(r.Calls, *s.Deployment, s.Values, len(r.Due), now)
	for _, run := range due {
		add(r, s, run)
	}
}

// add adds a run with the next number.
func add(r *state.Runs, s state.State, run api.Run) {
	r.Number++
	run.Number = r.Number
	if !run.Hold {
		run.Version = state.VersionOf(*s.Deployment.Service(run.Service))
	}
	r.Due = append(r.Due, run)
}

// place chooses a live worker for each run that is next. A drained worker only gets runs if there is no other one.
func place(r *state.Runs, s state.State, now time.Time) {
	expects := s.Expected()
	var live []string
	for _, n := range s.Nodes {
		if n.Has(api.RoleWorker) && !n.Leaving && expects(n.Name) && !s.Deployment.IsSpare(n.Name) {
			live = append(live, n.Name)
		}
	}
	drained := s.Avoided()
	if others := slices.DeleteFunc(slices.Clone(live), func(name string) bool { return slices.Contains(drained, name) }); len(others) > 0 {
		live = others
	}
	busy := map[string]bool{}
	for i, run := range r.Due {
		if len(live) > 0 && !busy[run.Service] && (run.Node == "" || !expects(run.Node) || abandons(s, run, now)) {
			r.Due[i].Node = live[int(run.Number)%len(live)]
		}
		busy[run.Service] = true
	}
}

// Patience is how long a run waits for a worker that does not respond. It may have ended there, and a reboot is
// usually over by then.
const Patience = time.Minute

// abandons reports whether a run gives up its worker.
func abandons(s state.State, run api.Run, now time.Time) bool {
	if _, live := s.Node(run.Node); live {
		return false
	}
	assigned := func(a api.Assignment) bool { return a.Once() && a.Instance.Run == run.Number }
	since := s.Told.Nodes[run.Node].Silent
	return !slices.ContainsFunc(s.Assignments, assigned) || !since.IsZero() && now.Sub(since) >= Patience
}
