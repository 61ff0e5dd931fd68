package status

import (
	"slices"

	"devctl/api"
	"devctl/internal/controller/state"
)

// loopProblems returns the loops of devctl's programs that keep failing, unless a known condition may be their cause.
func loopProblems(s state.State, known api.Conditions) (out api.Conditions) {
	causes := known.With(api.CodeLoopFailing.Alarm().HiddenBy...).At(api.SeverityDown, api.SeverityDegraded)
	for _, n := range s.Nodes {
		if slices.ContainsFunc(causes, func(c api.Condition) bool { return reaches(c, n) }) {
			continue
		}

		for _, loop := range n.LoopConditions() {
			sameUnit := func(c api.Condition) bool { return c.Node == n.Name && c.Unit == loop.Unit && c.Severity.IsProblem() }
			if !slices.ContainsFunc(known, sameUnit) {
				out = append(out, loop)
			}
		}
	}
	return out
}

// reaches reports whether a cause can make the loops of a node fail. These also call other nodes and the databases.
func reaches(cause api.Condition, n api.NodeRecord) bool {
	switch cause.Code {
	case api.CodeDiskFull: // one that is only nearly full breaks nothing
		return cause.Node == n.Name && slices.ContainsFunc(n.FullDisks, api.FullDisk.Full)
	case api.CodeUnitFailing:
		return cause.Node == n.Name
	}
	return true
}
