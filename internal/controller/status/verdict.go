package status

import (
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
)

// WithVerdict adds the problems that no change of machines waits for, such as a broken service or a failed backup.
// It puts the worst first, and gives the verdict. others are the problems that the state does not show.
func WithVerdict(st api.Status, s state.State, now time.Time, others []string) api.Status {
	judged := s.Judge()
	down := lists.Filter(st.Services, api.ServiceStatus.Down)
	st.Outages = slices.Concat(Outages(down), judged.Outages)
	st.Notes = slices.Concat(changeNotes(s), environmentProblems(s, st.Services), kinds.Notes(s.ForKeepers(now)))
	rest := slices.Concat(staleProblems(s, now), diskProblems(s), firstStarts(st.Services), st.Problems, ServiceProblems(s), judged.Warnings, others)
	rest = slices.DeleteFunc(rest, func(problem string) bool {
		return slices.Contains(st.Outages, problem) || slices.Contains(st.Notes, problem)
	})
	st.Problems = append([]string{}, slices.Concat(st.Outages, rest, st.Notes)...)
	return st.WithVerdict()
}

// firstStarts names the new services that do not serve yet. No visitor has lost anything, so this is not an outage.
func firstStarts(services []api.ServiceStatus) (out []string) {
	for _, s := range services {
		if s.Starting && s.Ready == 0 {
			out = append(out, fmt.Sprintf("service %s is starting, and has no ready instance yet", s.Name))
		}
	}
	return out
}

// changeNotes returns what follows from the changes of users: a rollback, and drained nodes.
func changeNotes(s state.State) (out []string) {
	for _, part := range s.Parts() {
		if worked := part.OwnWorked(); worked != nil && worked.Undone != nil {
			out = append(out, Undone(part.App(), *worked.Undone))
		}
	}
	for _, name := range s.Drained() {
		if _, live := s.Node(name); live && name != s.Scaling.Progress.Leaving {
			out = append(out, fmt.Sprintf("%s is drained and gets no instances; `devctl drain %[1]s --undo` ends this", name))
		}
	}
	return out
}

// environmentProblems returns what is wrong with the services of environments. A broken pull request harms no visitor.
func environmentProblems(s state.State, services []api.ServiceStatus) []string {
	services = lists.Filter(services, func(one api.ServiceStatus) bool { return one.Environment != "" })
	if len(services) == 0 {
		return nil
	}
	s.Assignments = lists.Filter(s.Assignments, func(a api.Assignment) bool { return s.InEnvironment(a.Service) })
	reported := s.Units
	s.Units = map[string]map[string]api.UnitStatus{}
	for _, a := range s.Assignments {
		if s.Units[a.Node] == nil {
			s.Units[a.Node] = map[string]api.UnitStatus{}
		}
		if u, known := reported[a.Node][a.Unit]; known {
			s.Units[a.Node][a.Unit] = u
		}
	}
	return slices.Concat(Outages(services), unitProblems(s, true), assignmentProblems(s, true))
}

// staleProblems names the nodes that still send heartbeats, but with old states of their units.
func staleProblems(s state.State, now time.Time) (out []string) {
	const text = "the states of the units on %s are %s old, and may be wrong; see why: devctl logs %[1]s devctl-agent"
	for _, n := range s.Nodes {
		if !n.UnitsSeen.IsZero() {
			out = append(out, fmt.Sprintf(text, n.Name, now.Sub(s.Now(n.Name, n.UnitsSeen)).Round(time.Second)))
		}
	}
	return out
}
