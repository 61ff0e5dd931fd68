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
func addWatchers(runs *state.Runs, cluster state.State, now time.Time) []api.Event {
	tasks := lists.Filter(cluster.Deployment.Services, func(service api.Service) bool { return service.Trigger != nil })
	watched := map[string]state.Observation{}
	var emitted []api.Event

	for _, a := range cluster.Assignments {
		watchers := watchersOf(a.Service, tasks)
		if a.Instance == nil || a.Once() || len(watchers) == 0 {
			continue
		}

		key := fmt.Sprintf("%s/%s-%d", a.Node, a.Service, a.Instance.Number) // the unit's name may contain the version
		before, known := runs.Watched[key]
		if !known && leftUp(runs, cluster, a.Service, a.Instance.Number) != "" {
			before = state.Observation{Up: true, Planned: true, Moved: true}
			known = true
		}
		if prefersOther(before, cluster, a) {
			continue
		}

		after, why := observe(before, cluster, a, now)
		if mark := runs.Marks[a.Service]; mark != "" {
			after.Up = false // this forgets a machine that was lost
			after, _ = observe(after, cluster, a, now)
			after.Up = mark == api.MarkUp
			why = "somebody has marked it"
		}
		if known || after.Up {
			watched[key] = after
		}
		if after.Up == before.Up && after.Moved == before.Moved {
			continue
		}

		if run, found := runForChange(cluster, a, after.Up, why, now); found {
			emitted = append(emitted, addForEach(runs, cluster, watchers, run, a.Unit)...)
		}
	}

	for key, seen := range runs.Watched { // an instance may be on no node while it moves
		if _, stays := watched[key]; !stays && seen.Up && between(cluster, key) {
			watched[key] = seen
		}
	}
	runs.Watched = watched
	return emitted
}

// watchersOf returns the names of the tasks that watch a service.
func watchersOf(service string, tasks []api.Service) (names []string) {
	for _, task := range tasks {
		if slices.Contains(task.Trigger.Watches, service) {
			names = append(names, task.Name)
		}
	}
	return names
}

// runForChange returns the run that tells a watcher that an instance is up or down. There is none if its node is unknown.
func runForChange(cluster state.State, a api.Assignment, up bool, why string, now time.Time) (run api.Run, found bool) {
	nodes := cluster.Target().Nodes
	if elastic := cluster.Told.Nodes[a.Node].Elastic; elastic != nil { // a lost one is no longer among them
		nodes = append(slices.Clip(nodes), *elastic)
	}
	node, found := lists.Find(nodes, func(n api.Identity) bool { return n.Name == a.Node })
	if !found {
		return api.Run{}, false
	}

	mark := "down"
	if up {
		mark = "up"
	}
	why = strings.ReplaceAll(api.Tail(why, maxReason), "\n", "; ") // it becomes a variable, which has one line

	return api.Run{
		Time:   now,
		Reason: fmt.Sprintf("%s on %s is %s%s", a.Unit, a.Node, mark, state.Because(why)),
		Args:   []string{a.Service, node.Address, mark},
		Zone:   node.Zone,
	}, true
}

// addForEach adds the run for each watcher of a unit. It returns an event for each one that finds too many runs waiting.
func addForEach(runs *state.Runs, cluster state.State, watchers []string, run api.Run, unit string) (refused []api.Event) {
	for _, name := range watchers {
		if len(runs.Due) >= maxDue {
			message := fmt.Sprintf("%s does not run for a change of %s: %d runs are waiting", name, unit, len(runs.Due))
			refused = append(refused, api.Event{Level: kind.Error, Message: message})
			continue
		}

		run.Service = name
		run.Args = slices.Clone(run.Args)
		add(runs, cluster, run)
	}
	return refused
}

// between reports whether the instance in a key of Watched is wanted, but on no node.
func between(cluster state.State, key string) bool {
	isInstance := func(a api.Assignment) bool {
		return a.Instance != nil && strings.HasSuffix(key, fmt.Sprintf("/%s-%d", a.Service, a.Instance.Number))
	}
	return !slices.ContainsFunc(cluster.Assignments, isInstance) &&
		slices.ContainsFunc(cluster.Operations(), func(op planner.Operation) bool { return isInstance(op.Assignment) })
}

// leftUp returns the key of an instance that has left its node while its watchers know that it is up, or else "".
func leftUp(runs *state.Runs, cluster state.State, service string, number int) string {
	suffix := fmt.Sprintf("/%s-%d", service, number)
	for key, seen := range runs.Watched {
		node, same := strings.CutSuffix(key, suffix)
		if same && seen.Up && !slices.ContainsFunc(cluster.Assignments, func(a api.Assignment) bool {
			return a.Node == node && a.Service == service && a.Instance != nil && a.Instance.Number == number
		}) {
			return key
		}
	}
	return ""
}

// prefersOther reports whether another version of the instance on its node counts instead. One that is ready comes first, then
// the one that was up.
func prefersOther(last state.Observation, cluster state.State, a api.Assignment) bool {
	ready := func(a api.Assignment) bool { return cluster.Units[a.Node][a.Unit].Ready() }
	return slices.ContainsFunc(cluster.Assignments, func(other api.Assignment) bool {
		sameInstance := other.Service == a.Service && other.Instance != nil && other.Instance.Number == a.Instance.Number
		if !sameInstance || other.Node != a.Node || other.Unit == a.Unit {
			return false
		}
		if ready(other) != ready(a) {
			return ready(other)
		}
		return other.Hash == last.Hash
	})
}

// observe returns what watchers know about an instance after the state was read, and why it is down.
func observe(last state.Observation, cluster state.State, a api.Assignment, now time.Time) (next state.Observation, why string) {
	node, live := cluster.Node(a.Node)
	unit := cluster.Units[a.Node][a.Unit]
	next = last

	switch {
	case live && unit.Ready() && unit.Hash == a.Hash && !node.Leaving:
		if last.Up && !last.Planned && last.Hash == a.Hash && last.Machine != node.ID {
			next.Up = false // this machine has replaced a lost one before anybody noticed
			return next, a.Node + " was lost"
		}
		return state.Observation{Hash: a.Hash, Machine: node.ID, Agent: node.Started.UnixMilli(), Up: true}, ""
	case !last.Up:
		return next, ""

	case last.Planned || last.Hash != a.Hash:
		if last.Since.IsZero() {
			next.Since = now
		}
		next.Up = now.Sub(next.Since) < maxPlanned
		return next, "it is not back after a planned stop or an update"

	case !live:
		next.Up = false
		return next, a.Node + " does not answer"
	case node.ID != last.Machine:
		next.Up = false
		return next, a.Node + " was lost"
	case !node.Leaving && unit.Active == "inactive" && last.Agent != 0 && last.Agent != node.Started.UnixMilli():
		next.Up = false // the machine is back before its heartbeat has expired
		return next, a.Node + " has crashed"

	case node.Leaving, unit.Active == "inactive":
		next.Planned = true
		return next, ""
	case unit.Failed() || unit.Active == "activating":
		next.Up = false
		return next, unit.Message
	default: // it is stopping, and the next report says why
		return next, ""
	}
}
