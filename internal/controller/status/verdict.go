package status

import (
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/controller/databases"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// WithVerdict adds the conditions that no change of machines waits for, such as a failed
// backup. Only then does the verdict cover everything. others are those that the state does not show.
func WithVerdict(st api.Status, s state.State, now time.Time, others api.Conditions) api.Status {
	more := slices.Concat(staleProblems(s, now), diskProblems(s), others)
	if s.Deployment != nil {
		more = slices.Concat(more, changeNotes(s), volumeProblems(s), taskProblems(s, st.Services, now), snapshotProblems(s))
		ofKinds := s.ForKeepers(now)
		st.Operations = kinds.Operations(ofKinds)
		more = slices.Concat(more, databases.Conditions(s), kinds.LastCopies(ofKinds, s.Facts(), st), kinds.Conditions(ofKinds))
	}
	st.Add(withOwners(s, more)...)
	st.Add(loopProblems(s, st.Conditions)...)
	return st
}

// withOwners names the app in the conditions of services, and turns those of environments into notes. A broken pull
// request harms no visitor.
func withOwners(s state.State, all api.Conditions) api.Conditions {
	owners := s.Owners()
	for i, c := range all {
		if c.About != api.AboutService {
			continue
		}
		who := owners.Of(c.Subject)
		all[i].App = who.App
		if who.Temporary() {
			all[i].Severity = api.SeverityNote
		}
	}
	return all
}

// unserved names the services that should run, and have no ready instance. If one is new, no visitor has lost anything.
func unserved(cluster state.State, services []api.ServiceStatus) (out api.Conditions) {
	suspended := cluster.Suspended()
	for _, s := range services {
		switch {
		case s.Ready > 0:
		case s.Starting:
			out = append(out, api.CodeServiceStarting.Of(s.Name, "service %s is starting, and has no ready instance yet", s.Name))
		case s.Instances > 0 && slices.Contains(suspended, s.Name):
			out = append(out, api.CodeServiceDown.Of(s.Name, "service %s is down while its volume is saved or moved", s.Name))
		case s.Instances > 0:
			down := api.CodeServiceDown.Of(s.Name, "service %s is down: it has no ready instance", s.Name)
			out = append(out, down.WithNext("see why: devctl logs %s", s.Name))
		}
	}
	return out
}

// changeNotes returns what follows from the changes of users: a rollback, and drained nodes.
func changeNotes(s state.State) (out api.Conditions) {
	for _, part := range s.Parts() {
		if worked := part.OwnWorked(); worked != nil && worked.Undone != nil {
			out = append(out, Undone(part.App(), *worked.Undone))
		}
	}
	for _, name := range s.Drained() {
		if _, live := s.Node(name); live && name != s.Scaling.Progress.Leaving {
			drained := api.CodeNodeDrained.Of(name, "%s is drained and gets no instances", name)
			out = append(out, drained.WithNext("`devctl drain %s --undo` ends this", name))
		}
	}
	return out
}

// snapshotProblems says why there is no new snapshot of etcd.
func snapshotProblems(s state.State) api.Conditions {
	problem := kind.Backups.In(s.Values).SnapshotProblem
	if problem == "" {
		return nil
	}
	return api.Conditions{api.CodeSnapshotFailed.Of("", "etcd's last snapshot failed: %s", problem)}
}

// staleProblems names the nodes that still send heartbeats, but with old states of their units.
func staleProblems(s state.State, now time.Time) (out api.Conditions) {
	const text = "the states of the units on %s are %s old, and may be wrong"
	for _, n := range s.Nodes {
		if !n.UnitsSeen.IsZero() {
			stale := api.CodeNodeStale.Of(n.Name, text, n.Name, now.Sub(s.Now(n.Name, n.UnitsSeen)).Round(time.Second))
			out = append(out, stale.WithNext("see why: devctl logs %s devctl-agent", n.Name))
		}
	}
	return out
}
