package statuscmd

import (
	"context"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
)

// askVerdict returns the status for users and their scripts. Unlike updates of machines, they must not take a stack
// for healthy while something is down.
func askVerdict(ctx context.Context, d *session.Session, c session.Cluster) (api.Status, error) {
	st, err := session.AskStatus(ctx, d, c)
	st = st.WithVerdict()
	st.Healthy = st.Healthy && st.Verdict != api.VerdictDown
	return st, err
}

// writeOutage gives scripts a verdict if the status has failed for lack of a quorum. Other errors do not show whether
// the stack is down, or only out of reach.
func writeOutage(d *session.Session, format output.Format, failed error) error {
	refusal := ops.NoQuorum(failed)
	if refusal == nil || format == output.Table {
		return nil
	}
	problems := []string{refusal.Message}
	return d.Write(format, api.Status{
		Stack: d.Global.Stack, Verdict: api.VerdictDown, Problems: problems, Outages: problems,
		Nodes: []api.NodeStatus{}, Missing: []api.NodeStatus{},
	})
}

// verdictText returns the verdict, with its age if it rests on old states of units.
func verdictText(st api.Status, now time.Time, s output.Style) string {
	switch st.Verdict {
	case api.VerdictHealthy:
		return s.Good(string(st.Verdict))
	case api.VerdictDegraded:
		return s.Warn(string(st.Verdict))
	}
	stale, _ := lists.Find(st.Nodes, func(n api.NodeStatus) bool { return !n.UnitsSeen.IsZero() })
	return s.Bad(string(st.Verdict)) + asOf(stale.UnitsSeen, now)
}

// asOf returns the age of old knowledge, or "" for the zero time.
func asOf(seen, now time.Time) string {
	if seen.IsZero() {
		return ""
	}
	return " (as of " + ago(now.Sub(seen)) + ")"
}

// problemLines lists the problems, the worst first.
func problemLines(st api.Status, s output.Style) (lines []string) {
	section := func(title string, problems []string) {
		if len(problems) > 0 {
			lines = append(lines, "", s.Bold(title))
		}
		for _, problem := range problems {
			lines = append(lines, "  "+strings.ReplaceAll(problem, "\n", "\n    "))
		}
	}
	others := lists.Filter(st.Problems, func(problem string) bool {
		return !slices.Contains(st.Outages, problem) && !slices.Contains(st.Notes, problem)
	})
	section("Down", st.Outages)
	section("Problems", others)
	section("Notes", st.Notes)
	return lines
}
