package rollout

import (
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/history"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/planner"
	"devctl/units"
)

const (
	// watchTime is how long a new version is judged after it has worked. No command waits for that.
	watchTime = 2 * time.Minute
	// confirmation is how long crashes may have a cause that the controllers do not know yet, such as a dead node.
	confirmation = 15 * time.Second
	// aftermath is how long the loss of a node excuses failures.
	aftermath = 2 * time.Minute
)

// watchesAfter returns what to watch once other services have worked, as this release. A rollback is not watched, because
// the user has left the release before it. Nor is the first release, which has none before it.
func watchesAfter(before state.Worked, services []api.Service, release history.Release, now time.Time) state.Watches {
	earlier := api.Deployment{Services: before.Services}
	changed := history.Differing(before.Services, services)
	watches := state.Watches{}
	for _, s := range services {
		old := earlier.Service(s.Name)
		isNew := slices.Contains(changed, s.Name) && (old == nil || !units.SameInstances(*old, s))
		switch last := before.Watches[s.Name]; {
		case old != nil && s.Control.Stopped && !old.Control.Stopped: // the others may fail without it
			return nil
		case len(changed) > 0 && (release.Source.RollbackTo > 0 || release.Number == 1), s.Trigger != nil:
		case isNew:
			watches[s.Name] = state.Watch{Until: now.Add(watchTime), Release: release.Number}
		case now.Before(last.Until):
			watches[s.Name] = last
		}
	}
	return watches
}

// suspicion is about a watched instance that is not ready, although nothing else is wrong.
type suspicion struct {
	since   time.Time
	excused time.Time // when its crashes last may have had another cause
	crashes int       // in a row, until the confirmation after that
}

// failedLate returns why a watched service has failed, or nil. An instance must crash again after the confirmation, or stay
// unready for longer than a new one may. A suspicion that has begun in time is followed to its end.
func (j *Judge) failedLate(cluster state.State, watches state.Watches, now time.Time) *api.Rollback {
	last := j.suspects
	j.suspects = nil
	unready := unreadyAmong(cluster, watches, last, now)
	if len(unready) == 0 || disturbed(cluster, watches, now) {
		return nil
	}

	j.suspects = map[unitVersion]suspicion{}
	for _, a := range unready {
		unit := cluster.Units[a.Node][a.Unit]
		service := *cluster.Service(a.Service)
		s, known := last[versionOf(a)]
		if !known {
			s.since = now
		}
		if !known || !cluster.ToBlame(service) {
			s.excused = now
		}
		if now.Sub(s.excused) < confirmation {
			s.crashes = unit.Crashes
		}
		j.suspects[versionOf(a)] = s

		limit, _ := startLimit(service, unit)
		crashLoop := unit.Crashes > max(s.crashes, 1)
		if crashLoop || now.Sub(s.since) > limit {
			return &api.Rollback{
				Service: a.Service,
				Unit:    a.Unit,
				Node:    a.Node,
				Log:     unit.Message,
				Release: watches[a.Service].Release,
			}
		}
	}
	return nil
}

// unreadyAmong returns the instances on live nodes that are watched or suspected, and do not work.
func unreadyAmong(cluster state.State, watches state.Watches, suspects map[unitVersion]suspicion, now time.Time) (out []api.Assignment) {
	for _, a := range cluster.Assignments {
		watch, watched := watches[a.Service]
		if !watched || a.Instance == nil || a.Once() || a.Retires() || cluster.Service(a.Service) == nil {
			continue
		}

		_, suspected := suspects[versionOf(a)]
		_, live := cluster.Node(a.Node)
		unit := cluster.Units[a.Node][a.Unit]
		tries := unit.Active == "activating" || unit.Failed() // otherwise it works, or something has stopped it
		excused := units.IsHalted(a.Text) || takesItsTime(cluster, a.Service, unit)
		if (suspected || now.Before(watch.Until)) && live && unit.Hash == a.Hash && tries && !excused {
			out = append(out, a)
		}
	}
	return out
}

// disturbed reports whether something other than the watched services is wrong, and may be why these fail.
func disturbed(cluster state.State, watches state.Watches, now time.Time) bool {
	leaves := func(n api.NodeRecord) bool { return n.Leaving || n.System.Stopping }
	if len(cluster.Suspects) > 0 || cluster.Restores() || slices.ContainsFunc(cluster.Nodes, leaves) {
		return true
	}

	st := status.WithVerdict(status.Of(cluster, cluster.Deployment.Stack, now), cluster, now, nil)
	return slices.ContainsFunc(st.Conditions, func(c api.Condition) bool { return excuses(cluster, watches, c, now) })
}

// excuses reports whether a condition may be the cause of a watched service's failure.
func excuses(cluster state.State, watches state.Watches, c api.Condition, now time.Time) bool {
	switch c.Code {
	case api.CodeNodeMissing:
		node, hasJoined := cluster.Told.Nodes[c.Subject]
		return hasJoined && (node.Silent.IsZero() || now.Sub(node.Silent) < aftermath)
	case api.CodeUnitFailing, api.CodeUnitChanging, api.CodeNodeStale:
		return true
	case api.CodeServiceStranded:
		return cluster.Owners().Of(c.Subject) == cluster.Owner()
	case api.CodeServiceDown, api.CodeInstanceCutOff:
		_, watched := watches[c.Subject]
		return !watched && cluster.Owners().Of(c.Subject) == cluster.Owner()
	}
	return c.Severity == api.SeverityDown // a database, a volume or a proxy
}

// failingBefore returns the services that fail in the version that has worked. A return to it would not help them.
func failingBefore(cluster state.State) (names []string) {
	for _, a := range cluster.Assignments {
		unit := cluster.Units[a.Node][a.Unit]
		if a.Instance == nil || a.Once() || unit.Hash != a.Hash || unit.Crashes < 2 {
			continue
		}
		replaces := func(op planner.Operation) bool { return op.Assignment.Service == a.Service && !op.Notes() }
		if !slices.ContainsFunc(cluster.Operations(), replaces) { // or it is the version that a rollback removes
			names = append(names, a.Service)
		}
	}
	return lists.Union(names)
}
