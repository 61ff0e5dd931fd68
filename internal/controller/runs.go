package controller

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/plan"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/watch/alarms"
	"devctl/units"
)

// maxDue is how many runs may wait. It keeps the record small if a service goes up and down all the time.
const maxDue = 500

// The record contains what nodes report. These limits, in bytes, keep it smaller than the largest value that etcd accepts.
const (
	maxReason = 400
	maxError  = 4000
)

// maxPlanned is how long a planned stop or an update may take until the instance counts as down.
const maxPlanned = 10 * time.Minute

// maxJump is how far the clock may jump back without a schedule repeating its runs.
const maxJump = 24 * time.Hour

// runs is what controllers know about services that do not run all the time. It is stored in etcd, so that the next leader
// neither repeats nor leaves out a run.
type runs struct {
	Number    int64                    `json:"number"`              // of the latest run
	Due       []api.Run                `json:"due,omitempty"`       // oldest first; each service's first one runs
	Schedules map[string]tick          `json:"schedules,omitempty"` // by service
	Watched   map[string]sight         `json:"watched,omitempty"`   // by node and instance
	Marks     map[string]string        `json:"marks,omitempty"`     // by service: the state that its watchers get
	Last      map[string]api.RunResult `json:"last,omitempty"`      // by service
	Succeeded map[string]string        `json:"succeeded,omitempty"` // by service: the version of the last run that did
	Calls     []alarms.Call            `json:"calls,omitempty"`
}

// ended returns the services that run once, and whose current version has ended with success.
func (s state) ended() []string {
	var out []string
	if s.deployment == nil {
		return nil
	}
	for _, service := range s.withEnvironments().deployment.Services {
		if service.Trigger != nil && s.succeeded(s.runs, service) {
			out = append(out, service.Name)
		}
	}
	return out
}

// succeeded reports whether this version of a service has ended with success. A rollback does not repeat the version that worked
// last: an old migration may fail on the data of a newer one.
func (s state) succeeded(r runs, service api.Service) bool {
	worked := func(old api.Service) bool { return old.Name == service.Name && versionOf(old) == versionOf(service) }
	return isVersion(service, r.Succeeded[service.Name]) || service.Trigger.Once() && s.worked != nil && slices.ContainsFunc(s.worked.Services, worked)
}

// tick is the time until which a schedule was obeyed.
type tick struct {
	Schedule string    `json:"schedule"`
	Until    time.Time `json:"until"`
	Ran      time.Time `json:"ran,omitzero"` // the time in the schedule for which the service ran last
}

// sight is an instance with watchers, in the state that they know.
type sight struct {
	Hash    string    `json:"hash"`    // of the version that was up
	Machine string    `json:"machine"` // where it was up
	Up      bool      `json:"up,omitempty"`
	Planned bool      `json:"planned,omitempty"` // somebody stopped it, or its machine, in order
	Moved   bool      `json:"moved,omitempty"`   // it was up on another node, and has not been on this one yet
	Since   time.Time `json:"since,omitzero"`    // the start of a planned stop or an update
}

// keepRuns notes which runs have ended, and which are due.
func (l *leader) keepRuns(ctx context.Context, s *state) ([]api.Event, error) {
	next, _ := s.runs.next(*s, l.now())
	if same(next, s.runs) {
		return nil, nil
	}
	var news []api.Event
	err := update(ctx, l.etcd, discovery.RunsKey, func(r *runs) error {
		next, news = r.next(*s, l.now())
		*r = next
		return nil
	}, l.elected)
	if err != nil {
		return nil, fmt.Errorf("store which services have to run once: %w", err)
	}
	s.runs = next // not earlier: a run whose end is not stored must keep its assignment, or it would start again
	return news, nil
}

// same reports whether two values are stored as the same text.
func same(a, b runs) bool {
	one, _ := json.Marshal(a) // it is plain data
	other, _ := json.Marshal(b)
	return string(one) == string(other)
}

// next returns the runs after what the state shows, at the given time.
func (r runs) next(s state, now time.Time) (runs, []api.Event) {
	s = s.withEnvironments()
	r.Due, r.Marks = slices.Clone(r.Due), maps.Clone(r.Marks)
	maps.DeleteFunc(r.Marks, func(service, _ string) bool { return s.deployment.Service(service) == nil })
	news := r.end(s, now)
	now = now.UTC().Truncate(time.Second)
	r.versions(s, now)
	r.schedule(s, now)
	news = append(news, r.watch(s, now)...)
	r.answer(s, now)
	r.place(s, now)
	return r, news
}

// end removes the runs that have ended, or whose service or version is gone.
func (r *runs) end(s state, now time.Time) []api.Event {
	var news []api.Event
	last, succeeded := map[string]api.RunResult{}, map[string]string{}
	if s.worked != nil && (s.worked.Undone != nil || len(s.changed()) > 0) { // a rollback has removed them, and they may come back
		maps.Copy(succeeded, r.Succeeded)
	}
	for _, service := range s.deployment.Services {
		if version, known := r.Succeeded[service.Name]; known && service.Trigger != nil {
			succeeded[service.Name] = version
		}
		// If another version has failed, it may run again when it is deployed again.
		if result, known := r.Last[service.Name]; known && service.Trigger != nil && (!service.Trigger.Once() || isVersion(service, result.Version)) {
			last[service.Name] = result
		}
	}
	r.Due = slices.DeleteFunc(r.Due, func(run api.Run) bool {
		service := s.deployment.Service(run.Service)
		if service == nil || service.Trigger == nil {
			return true
		}
		at := slices.IndexFunc(s.assignments, func(a api.Assignment) bool { return a.Once() && a.Instance.Run == run.Number })
		// Such a run may hang, and must not hold back its own correction.
		outdated := service.Trigger.Once() && !run.Hold && !isVersion(*service, run.Version)
		if at < 0 {
			return outdated
		}
		a := s.assignments[at]
		u, known := s.units[a.Node][a.Unit]
		if !known || u.Hash != a.Hash || !u.Ready() && u.Active != "failed" || units.IsHalted(a.Text) {
			return outdated
		}
		if run.Hold {
			return true
		}
		run.Node = a.Node // its volume may have taken it elsewhere
		result := api.RunResult{Run: run, Ended: now}
		event := api.Event{Level: levelInfo, Node: a.Node, Unit: a.Unit, Message: fmt.Sprintf("%s has run on %s: %s", run.Service, a.Node, run.Reason)}
		if u.Ready() {
			succeeded[run.Service] = run.Version
		} else {
			result.Error = cmp.Or(api.Tail(u.Message, maxError), "it has no log")
			event.Level, event.Message = levelError, fmt.Sprintf("%s failed on %s%s", run.Service, a.Node, because(u.Message))
		}
		last[run.Service] = result
		news = append(news, event)
		return true
	})
	r.Last, r.Succeeded = last, succeeded
	return news
}

// versions adds a run for each new version of a service that has no other reason to run. One that has failed does not run
// again by itself.
func (r *runs) versions(s state, now time.Time) {
	for _, service := range s.deployment.Services {
		if !service.Trigger.Once() {
			continue
		}
		if s.succeeded(*r, service) || isVersion(service, r.Last[service.Name].Version) {
			continue
		}
		if !slices.ContainsFunc(r.Due, func(run api.Run) bool { return run.Service == service.Name && isVersion(service, run.Version) }) {
			r.add(s, api.Run{Service: service.Name, Time: now, Reason: "it is new"})
		}
	}
}

// schedule adds the runs whose time has come. If nobody led at that time, or the run before was not over, a service runs
// once, late.
func (r *runs) schedule(s state, now time.Time) {
	schedules := map[string]tick{}
	for _, service := range s.deployment.Services {
		if service.Trigger == nil || service.Trigger.Schedule == "" {
			continue
		}
		times, err := containers.ParseSchedule(service.Trigger.Schedule)
		if err != nil { // devctl has checked it
			continue
		}
		t := r.Schedules[service.Name]
		if t.Schedule != service.Trigger.Schedule || t.Until.After(now) { // the clock was wrong
			t.Schedule, t.Until = service.Trigger.Schedule, now
		}
		due := times.Next(t.Until)
		if !due.After(t.Ran) && t.Ran.Sub(now) < maxJump { // the clock has jumped back
			due = times.Next(t.Ran)
		}
		if !due.IsZero() && !due.After(now) && r.first(service.Name) == nil {
			r.add(s, api.Run{Service: service.Name, Time: due, Reason: "its schedule"})
			t.Until, t.Ran = now, due
		}
		schedules[service.Name] = t
	}
	r.Schedules = schedules
}

// watch adds the runs of services that watch others. Planned stops and new versions only count after maxPlanned.
func (r *runs) watch(s state, now time.Time) []api.Event {
	watched := map[string]sight{}
	var news []api.Event
	tasks := slices.DeleteFunc(slices.Clone(s.deployment.Services), func(service api.Service) bool { return service.Trigger == nil })
	for _, a := range s.assignments {
		var watchers []string
		for _, task := range tasks {
			if slices.Contains(task.Trigger.Watches, a.Service) {
				watchers = append(watchers, task.Name)
			}
		}
		if a.Instance == nil || a.Once() || len(watchers) == 0 {
			continue
		}
		key := fmt.Sprintf("%s/%s-%d", a.Node, a.Service, a.Instance.Number) // the unit's name may contain the version
		before, known := r.Watched[key]
		if !known && r.leftUp(s, a.Service, a.Instance.Number) != "" {
			before, known = sight{Up: true, Planned: true, Moved: true}, true
		}
		if before.prefersOther(s, a) {
			continue
		}
		after, why := before.look(s, a, now)
		if mark := r.Marks[a.Service]; mark != "" {
			after.Up = false // this forgets a machine that was lost
			after, _ = after.look(s, a, now)
			after.Up, why = mark == api.MarkUp, "somebody has marked it"
		}
		if known || after.Up {
			watched[key] = after
		}
		if after.Up == before.Up && after.Moved == before.Moved {
			continue
		}
		state := map[bool]string{true: "up", false: "down"}[after.Up]
		nodes := s.target().Nodes
		if elastic := s.told.Nodes[a.Node].Elastic; elastic != nil { // a lost one is no longer among them
			nodes = append(slices.Clip(nodes), *elastic)
		}
		at := slices.IndexFunc(nodes, func(n api.Identity) bool { return n.Name == a.Node })
		if at < 0 {
			continue
		}
		node := nodes[at]
		for _, name := range watchers {
			if len(r.Due) >= maxDue {
				news = append(news, api.Event{Level: levelError, Message: fmt.Sprintf("%s does not run for a change of %s: %d runs are waiting", name, a.Unit, len(r.Due))})
				continue
			}
			r.add(s, api.Run{
				Service: name, Time: now, Reason: fmt.Sprintf("%s on %s is %s%s", a.Unit, a.Node, state, because(api.Tail(why, maxReason))),
				Args: []string{a.Service, node.Address, state}, Zone: node.Zone,
			})
		}
	}
	for key, seen := range r.Watched { // an instance may be on no node while it moves
		if _, stays := watched[key]; !stays && seen.Up && s.between(key) {
			watched[key] = seen
		}
	}
	r.Watched = watched
	return news
}

// answer adds the runs for alarms that have started or ended.
func (r *runs) answer(s state, now time.Time) {
	var due []api.Run
	r.Calls, due = alarms.NextCalls(r.Calls, *s.deployment, alarms.Key.In(s.values).Firing, len(r.Due), now)
	for _, run := range due {
		r.add(s, run)
	}
}

// between reports whether the instance in a key of Watched is wanted, but on no node.
func (s state) between(key string) bool {
	is := func(a api.Assignment) bool {
		return a.Instance != nil && strings.HasSuffix(key, fmt.Sprintf("/%s-%d", a.Service, a.Instance.Number))
	}
	return !slices.ContainsFunc(s.assignments, is) && slices.ContainsFunc(s.operations(), func(op plan.Operation) bool { return is(op.Assignment) })
}

// leftUp returns the key of an instance that has left its node while its watchers know that it is up, or else "".
func (r *runs) leftUp(s state, service string, number int) string {
	suffix := fmt.Sprintf("/%s-%d", service, number)
	for key, seen := range r.Watched {
		node, same := strings.CutSuffix(key, suffix)
		if same && seen.Up && !slices.ContainsFunc(s.assignments, func(a api.Assignment) bool {
			return a.Node == node && a.Service == service && a.Instance != nil && a.Instance.Number == number
		}) {
			return key
		}
	}
	return ""
}

// prefersOther reports whether another version of the instance on its node counts instead. One that is ready comes first, then
// the one that was up.
func (w sight) prefersOther(s state, a api.Assignment) bool {
	ready := func(a api.Assignment) bool { return s.units[a.Node][a.Unit].Ready() }
	return slices.ContainsFunc(s.assignments, func(other api.Assignment) bool {
		if other.Node != a.Node || other.Service != a.Service || other.Unit == a.Unit || other.Instance == nil || other.Instance.Number != a.Instance.Number {
			return false
		}
		if ready(other) != ready(a) {
			return ready(other)
		}
		return other.Hash == w.Hash
	})
}

// look returns what watchers know about an instance after the state was read, and why it is down.
func (w sight) look(s state, a api.Assignment, now time.Time) (after sight, why string) {
	n, live := s.node(a.Node)
	u := s.units[a.Node][a.Unit]
	switch {
	case live && u.Ready() && u.Hash == a.Hash && !n.Leaving:
		if w.Up && !w.Planned && w.Hash == a.Hash && w.Machine != n.ID {
			w.Up = false // this machine has replaced a lost one before anybody noticed
			return w, a.Node + " was lost"
		}
		return sight{Hash: a.Hash, Machine: n.ID, Up: true}, ""
	case !w.Up:
		return w, ""
	case w.Planned || w.Hash != a.Hash:
		if w.Since.IsZero() {
			w.Since = now
		}
		w.Up = now.Sub(w.Since) < maxPlanned
		return w, "it is not back after a planned stop or an update"
	case !live:
		w.Up = false
		return w, a.Node + " does not answer"
	case n.ID != w.Machine:
		w.Up = false
		return w, a.Node + " was lost"
	case n.Leaving, u.Active == "inactive":
		w.Planned = true
		return w, ""
	case u.Failed() || u.Active == "activating":
		w.Up = false
		return w, u.Message
	default: // it is stopping, and the next report says why
		return w, ""
	}
}

// add adds a run with the next number.
func (r *runs) add(s state, run api.Run) {
	r.Number++
	run.Number = r.Number
	if !run.Hold {
		run.Version = versionOf(*s.deployment.Service(run.Service))
	}
	r.Due = append(r.Due, run)
}

// place chooses a live worker for each run that is next. A drained worker only gets runs if there is no other one.
func (r *runs) place(s state, now time.Time) {
	expects := s.expected()
	var live []string
	for _, n := range s.nodes {
		if n.Role == api.RoleWorker && !n.Leaving && expects(n.Name) && !s.deployment.IsSpare(n.Name) {
			live = append(live, n.Name)
		}
	}
	drained := s.drained()
	if others := slices.DeleteFunc(slices.Clone(live), func(name string) bool { return slices.Contains(drained, name) }); len(others) > 0 {
		live = others
	}
	busy := map[string]bool{}
	for i, run := range r.Due {
		if len(live) > 0 && !busy[run.Service] && (run.Node == "" || !expects(run.Node) || s.abandons(run, now)) {
			r.Due[i].Node = live[int(run.Number)%len(live)]
		}
		busy[run.Service] = true
	}
}

// runPatience is how long a run waits for a worker that does not respond. It may have ended there, and a reboot is
// usually over by then.
const runPatience = time.Minute

// abandons reports whether a run gives up its worker.
func (s state) abandons(run api.Run, now time.Time) bool {
	if _, live := s.node(run.Node); live {
		return false
	}
	assigned := func(a api.Assignment) bool { return a.Once() && a.Instance.Run == run.Number }
	since := s.told.Nodes[run.Node].Silent
	return !slices.ContainsFunc(s.assignments, assigned) || !since.IsZero() && now.Sub(since) >= runPatience
}

// postRun lets a service run once, now. It responds with the run.
func (c *controller) postRun(w http.ResponseWriter, r *http.Request) error {
	var req api.RunRequest
	s, err := c.request(r, &req)
	if err != nil {
		return err
	}
	s = s.withEnvironments()
	if service := s.deployment.Service(req.Service); service == nil || service.Trigger == nil {
		return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("there is no service %q that ends by itself", req.Service)}
	}
	var run api.Run
	err = update(r.Context(), c.etcd, discovery.RunsKey, func(all *runs) error {
		// One run may wait behind a held one, whose command may have just ended.
		due := slices.DeleteFunc(slices.Clone(all.Due), func(run api.Run) bool { return run.Service != req.Service })
		if len(due) > 1 || len(due) == 1 && !due[0].Hold {
			return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("%s runs already, on %s", req.Service, cmp.Or(due[0].Node, "no worker yet"))}
		}
		all.add(s, api.Run{Service: req.Service, Time: s.now(c.self.Name, time.Now()).UTC().Truncate(time.Second), Reason: "somebody asked for it", Hold: req.Hold})
		run = all.Due[len(all.Due)-1]
		return nil
	})
	if refusal, ok := errors.AsType[*api.Error](err); ok {
		return refusal
	} else if err != nil {
		return c.unavailable(r.Context(), err)
	}
	c.record(r, "run of %s requested", req.Service)
	httpbody.WriteJSON(w, http.StatusOK, run)
	return nil
}

// putMark sets the state of a service that its watchers get.
func (c *controller) putMark(w http.ResponseWriter, r *http.Request) error {
	var req api.MarkRequest
	s, err := c.request(r, &req)
	if err != nil {
		return err
	}
	switch service := s.deployment.Service(req.Service); {
	case service == nil || service.Trigger != nil:
		return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("there is no service %q that runs all the time", req.Service)}
	case !slices.Contains([]string{api.MarkUp, api.MarkDown, api.MarkAuto}, req.State):
		return &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("invalid state %q", req.State)}
	}
	err = update(r.Context(), c.etcd, discovery.RunsKey, func(all *runs) error {
		if all.Marks == nil {
			all.Marks = map[string]string{}
		}
		if all.Marks[req.Service] = req.State; req.State == api.MarkAuto {
			delete(all.Marks, req.Service)
		}
		return nil
	})
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	c.record(r, "%s marked as %s", req.Service, req.State)
	httpbody.WriteJSON(w, http.StatusOK, struct{}{})
	return nil
}

// first returns the oldest run of a service that has not ended, or nil.
func (r runs) first(service string) *api.Run {
	at := slices.IndexFunc(r.Due, func(run api.Run) bool { return run.Service == service })
	if at < 0 {
		return nil
	}
	return &r.Due[at]
}
