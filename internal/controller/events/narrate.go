package events

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/history"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
	"devctl/units"
)

// OfDeployment reports a new deployment.
func OfDeployment(revision string) api.Event {
	return api.Event{Level: kind.Info, Message: fmt.Sprintf("new deployment %s", revision), Detail: true}
}

// OfOperation reports a change of the assignments.
func OfOperation(op planner.Operation) api.Event {
	verb := "starts"
	switch {
	case op.Kind == planner.Delete:
		verb = "is removed"
	case !op.Creates():
		verb = "is updated"
	}
	a := op.Assignment
	return unitDetail(a, verb+": "+op.Reason)
}

func unitDetail(a api.Assignment, what string) api.Event {
	return api.Event{Level: kind.Info, Node: a.Node, Unit: a.Unit, Message: a.Unit + " on " + a.Node + " " + what, Detail: true}
}

// subjectOf names a unit as users know it: by its service, if it has one.
func subjectOf(a api.Assignment) string {
	switch {
	case a.Instance == nil:
		return a.Unit
	case a.Once():
		return a.Service
	}
	return fmt.Sprintf("instance %d of %s", a.Instance.Number, a.Service)
}

// ofActive reports a unit that has started.
func ofActive(a api.Assignment) api.Event {
	if a.Instance == nil {
		return unitDetail(a, "is active")
	}
	return api.Event{Level: kind.Info, Node: a.Node, Unit: a.Unit, Message: subjectOf(a) + " on " + a.Node + " is ready"}
}

// ofSettled reports the end of a change or a repair.
func ofSettled(health api.Status) api.Event {
	message := "settled: everything runs and is ready"
	if stopped := health.Conditions.With(api.CodeServiceStopped); len(stopped) > 0 {
		message += ", except what is stopped: " + history.Few(lists.Map(stopped, func(c api.Condition) string { return c.Subject }))
	}
	return api.Event{Level: kind.Info, Message: message}
}

// narrator compares what was reported with the current state, and collects the differences as events.
type narrator struct {
	before, after state.Told
	state         state.State
	beats         map[string]time.Time // last heartbeats that this leader has seen
	now           time.Time
	events        []api.Event
}

// Narrate returns the events since cluster.Told, and what they will have reported. The events have no sequence numbers
// and times yet.
func Narrate(cluster state.State, health api.Status, beats map[string]time.Time, now time.Time) ([]api.Event, state.Told) {
	n := &narrator{before: cluster.Told, state: cluster, beats: beats, now: now}
	n.after = state.Told{
		Seq:      cluster.Told.Seq,
		Deployed: cluster.Deployed,
		Nodes:    map[string]state.ToldNode{},
		Units:    map[string]state.ToldUnit{},
		Lines:    map[string]string{},
	}

	n.liveNodes()
	n.silentNodes()
	n.floods()
	n.clocks()
	if cluster.Deployment == nil {
		return n.events, n.after
	}

	n.units()
	n.waiting()
	n.services()
	if health.Settled {
		n.after.Settled = cluster.Deployed
		if n.before.Settled != cluster.Deployed {
			n.events = append(n.events, ofSettled(health))
		}
	}
	return n.events, n.after
}

func (n *narrator) say(level, node, unit, format string, args ...any) {
	n.events = append(n.events, api.Event{Level: level, Node: node, Unit: unit, Message: fmt.Sprintf(format, args...)})
}

// liveNodes reports the nodes that have joined or are back.
func (n *narrator) liveNodes() {
	for _, node := range n.state.Nodes {
		told, known := n.before.Nodes[node.Name]
		switch {
		case !known:
			n.say(kind.Info, node.Name, "", "%s joined (%s, zone %s, %s)", node.Name, node.Role, node.Zone, node.Address)
		case told.ID != node.ID:
			n.say(kind.Info, node.Name, "", "%s joined again, on another machine (%s, zone %s, %s)", node.Name, node.Role, node.Zone, node.Address)
		case !told.Silent.IsZero():
			n.say(kind.Info, node.Name, "", "%s sends heartbeats again, after %s", node.Name, n.now.Sub(told.Silent).Round(time.Second))
		}

		told = state.ToldNode{ID: node.ID, Repaired: n.repairs(node, told.Repaired)}
		if n.state.Deployment != nil && planner.IsElastic(*n.state.Deployment, node.Identity) {
			told.Elastic = &node.Identity
		}
		n.after.Nodes[node.Name] = told
	}
}

// silentNodes reports the nodes that have stopped sending heartbeats.
func (n *narrator) silentNodes() {
	records := n.state.Records()
	expects := n.state.Expected()

	for _, name := range slices.SortedFunc(maps.Keys(n.before.Nodes), planner.CompareNames) {
		told := n.before.Nodes[name]
		if records[name] != nil {
			continue
		}

		expected := expects(name)
		if told.Silent.IsZero() {
			told.Silent = n.now
			if beat, seen := n.beats[name]; seen {
				told.Silent = beat
			}
			if expected {
				lastBeat := told.Silent.UTC().Format("15:04:05 MST")
				n.say(kind.Warning, name, "", "%s stopped sending heartbeats (last one at %s)", name, lastBeat)
			} else {
				n.say(kind.Info, name, "", "%s left the stack", name)
			}
		}
		if expected {
			n.after.Nodes[name] = told
		}
	}
}

// repairs reports those of a node that came after the last reported one. It returns the time of the last.
func (n *narrator) repairs(r api.NodeRecord, last time.Time) time.Time {
	for _, repair := range r.Repairs {
		if repair.Time.After(last) {
			n.say(kind.Warning, r.Name, "", "%s %s", r.Name, repair.Message)
			last = repair.Time
		}
	}
	return last
}

func (n *narrator) floods() {
	n.after.Floods = n.state.Floods
	for _, name := range n.after.Floods {
		if !slices.Contains(n.before.Floods, name) {
			n.say(kind.Warning, name, "", "%s", status.FloodProblem(name))
		}
	}
	for _, name := range n.before.Floods {
		if !slices.Contains(n.after.Floods, name) {
			n.say(kind.Info, name, "", "%s no longer writes too much to etcd", name)
		}
	}
}

// units reports when an assigned unit has started or failed. A unit that keeps failing changes between both all the
// time, so this is reported once.
func (n *narrator) units() {
	for _, a := range n.state.Assignments {
		if units.IsHalted(a.Text) {
			continue
		}
		if a.Once() {
			n.attempt(a)
			continue
		}

		key := a.Node + "/" + a.Unit
		last, reported := n.before.Units[key]
		unit, known := n.state.Units[a.Node][a.Unit]
		// Reports about the previous assignment are not news. An instance may be rolled back before its failure is told.
		outdated := unit.Hash == last.Hash || unit.Hash == api.OutdatedHash || (a.Instance != nil && unit.Hash != "")
		failed := unit.Failed() && (unit.Hash == a.Hash || !outdated)
		sameVersion := last.Hash == a.Hash

		switch {
		case known && unit.Ready() && unit.Hash == a.Hash:
			if !sameVersion || !last.Active {
				n.events = append(n.events, ofActive(a))
			}
			last = state.ToldUnit{Hash: a.Hash, Active: true}
		case known && failed:
			if !sameVersion || last.Active {
				n.say(kind.Error, a.Node, a.Unit, "%s on %s failed%s", subjectOf(a), a.Node, state.Because(unit.Message))
			}
			last = state.ToldUnit{Hash: a.Hash}
		case !reported: // an entry of the previous assignment stays, for the next report about it
			continue
		}
		n.after.Units[key] = last
	}
}

// waiting notes since when services have units that do not run as assigned. Each unit that gets ready restarts the time.
func (n *narrator) waiting() {
	advanced := map[string]bool{}
	for _, a := range n.state.Assignments {
		key := a.Node + "/" + a.Unit
		if told := n.after.Units[key]; told.Active && told != n.before.Units[key] {
			advanced[kinds.ServiceOf(a)] = true
		}
	}

	for _, a := range n.state.Assignments {
		reported, live := n.state.Units[a.Node]
		if !live || a.Once() || reported[a.Unit].Ready() && reported[a.Unit].Hash == a.Hash {
			continue
		}

		service := kinds.ServiceOf(a)
		since, known := n.before.Waiting[service]
		if !known || advanced[service] {
			since = n.now.UTC().Truncate(time.Second)
		}
		if n.after.Waiting == nil {
			n.after.Waiting = map[string]time.Time{}
		}
		n.after.Waiting[service] = since
	}
}

// attempt reports the first failure of a run that is tried again. runs.Keep reports its end.
func (n *narrator) attempt(a api.Assignment) {
	key := a.Node + "/" + a.Unit
	unit := n.state.Units[a.Node][a.Unit]
	if _, told := n.before.Units[key]; !told {
		if unit.Hash != a.Hash || unit.Active != "activating" || unit.Message == "" {
			return
		}
		n.say(kind.Warning, a.Node, a.Unit, "%s on %s failed, and is tried again%s", subjectOf(a), a.Node, state.Because(unit.Message))
	}
	n.after.Units[key] = state.ToldUnit{Hash: a.Hash}
}

// services reports what is new about the services.
func (n *narrator) services() {
	for _, line := range n.state.Judge().Lines {
		before := n.before.Lines[line.About]
		text := cmp.Or(line.Message, before)
		// It is not news that something is missing until it was there.
		if text == "" || before == "" && line.Level == kind.Warning {
			continue
		}
		n.after.Lines[line.About] = text
		if text != before {
			n.events = append(n.events, line.Event)
		}
	}
}

func (n *narrator) clocks() {
	n.after.Clocks = n.state.Clocks
	for _, name := range slices.Sorted(maps.Keys(n.after.Clocks)) {
		if _, known := n.before.Clocks[name]; !known {
			n.say(kind.Warning, name, "", "%s", status.ClockProblem(name, n.after.Clocks[name]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(n.before.Clocks)) {
		if _, still := n.after.Clocks[name]; !still {
			n.say(kind.Info, name, "", "the clock of %s is correct again", name)
		}
	}
}
