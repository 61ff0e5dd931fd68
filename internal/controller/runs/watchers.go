package runs

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
)

// maxPlanned is how long a planned stop or an update may take until the instance counts as down.
const maxPlanned = 10 * time.Minute

// addWatchers adds the runs of services that watch others. Planned stops and new versions only count after maxPlanned.
func addWatchers(r *state.Runs, s state.State, now time.Time) []api.Event {
	watched := map[string]state.Sight{}
	var news []api.Event
	tasks := slices.DeleteFunc(slices.Clone(s.Deployment.Services), func(service api.Service) bool { return service.Trigger == nil })
	for _, a := range s.Assignments {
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
		if !known && leftUp(r, s, a.Service, a.Instance.Number) != "" {
			before, known = state.Sight{Up: true, Planned: true, Moved: true}, true
		}
		if prefersOther(before, s, a) {
			continue
		}
		after, why := look(before, s, a, now)
		if mark := r.Marks[a.Service]; mark != "" {
			after.Up = false // this forgets a machine that was lost
			after, _ = look(after, s, a, now)
			after.Up, why = mark == api.MarkUp, "somebody has marked it"
		}
		if known || after.Up {
			watched[key] = after
		}
		if after.Up == before.Up && after.Moved == before.Moved {
			continue
		}
		mark := map[bool]string{true: "up", false: "down"}[after.Up]
		nodes := s.Target().Nodes
		if elastic := s.Told.Nodes[a.Node].Elastic; elastic != nil { // a lost one is no longer among them
			nodes = append(slices.Clip(nodes), *elastic)
		}
		node, found := lists.Find(nodes, func(n api.Identity) bool { return n.Name == a.Node })
		if !found {
			continue
		}
		why = strings.ReplaceAll(api.Tail(why, maxReason), "\n", "; ") // it becomes a variable, which has one line
		for _, name := range watchers {
			if len(r.Due) >= maxDue {
				news = append(news, api.Event{Level: kind.Error, Message: fmt.Sprintf("%s does not run for a change of %s: %d runs are waiting", name, a.Unit, len(r.Due))})
				continue
			}
			add(r, s, api.Run{
				Service: name, Time: now, Reason: fmt.Sprintf("%s on %s is %s%s", a.Unit, a.Node, mark, state.Because(why)),
				Args: []string{a.Service, node.Address, mark}, Zone: node.Zone,
			})
		}
	}
	for key, seen := range r.Watched { // an instance may be on no node while it moves
		if _, stays := watched[key]; !stays && seen.Up && between(s, key) {
			watched[key] = seen
		}
	}
	r.Watched = watched
	return news
}

// between reports whether the instance in a key of Watched is wanted, but on no node.
func between(s state.State, key string) bool {
	is := func(a api.Assignment) bool {
		return a.Instance != nil && strings.HasSuffix(key, fmt.Sprintf("/%s-%d", a.Service, a.Instance.Number))
	}
	return !slices.ContainsFunc(s.Assignments, is) && slices.ContainsFunc(s.Operations(), func(op planner.Operation) bool { return is(op.Assignment) })
}

// leftUp returns the key of an instance that has left its node while its watchers know that it is up, or else "".
func leftUp(r *state.Runs, s state.State, service string, number int) string {
	suffix := fmt.Sprintf("/%s-%d", service, number)
	for key, seen := range r.Watched {
		node, same := strings.CutSuffix(key, suffix)
		if same && seen.Up && !slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool {
			return a.Node == node && a.Service == service && a.Instance != nil && a.Instance.Number == number
		}) {
			return key
		}
	}
	return ""
}

// prefersOther reports whether another version of the instance on its node counts instead. One that is ready comes first, then
// the one that was up.
func prefersOther(w state.Sight, s state.State, a api.Assignment) bool {
	ready := func(a api.Assignment) bool { return s.Units[a.Node][a.Unit].Ready() }
	return slices.ContainsFunc(s.Assignments, func(other api.Assignment) bool {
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
func look(w state.Sight, s state.State, a api.Assignment, now time.Time) (after state.Sight, why string) {
	n, live := s.Node(a.Node)
	u := s.Units[a.Node][a.Unit]
	switch {
	case live && u.Ready() && u.Hash == a.Hash && !n.Leaving:
		if w.Up && !w.Planned && w.Hash == a.Hash && w.Machine != n.ID {
			w.Up = false // this machine has replaced a lost one before anybody noticed
			return w, a.Node + " was lost"
		}
		return state.Sight{Hash: a.Hash, Machine: n.ID, Agent: n.Started.UnixMilli(), Up: true}, ""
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
	case !n.Leaving && u.Active == "inactive" && w.Agent != 0 && w.Agent != n.Started.UnixMilli():
		w.Up = false // the machine is back before its heartbeat has expired
		return w, a.Node + " has crashed"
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
