package statuscmd

import (
	"cmp"
	"context"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
)

// askVerdict returns the status for users and their scripts. Unlike updates of machines, they must not take a stack
// for healthy while something is down.
func askVerdict(ctx context.Context, sess *session.Session, c session.Cluster) (view.Status, error) {
	st, err := session.AskStatus(ctx, sess, c)
	if err != nil {
		return view.Status{}, err
	}
	st.Healthy = st.Works()
	return view.WithDatabases(ctx, c, st), nil
}

// writeOutage gives scripts a verdict if the status has failed for lack of a quorum. Other errors do not show whether
// the stack is down, or only out of reach.
func writeOutage(sess *session.Session, format output.Format, failed error) error {
	refusal := api.ErrorWith(failed, api.ErrorNoQuorum)
	if refusal == nil || format == output.Table {
		return nil
	}
	st := api.Status{Stack: sess.Global.Stack, Nodes: []api.NodeStatus{}, Missing: []api.NodeStatus{}}
	st.Add(api.CodeNoQuorum.Of("", "%s", refusal.Message))
	return sess.Write(format, st)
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

// problemLines lists the conditions, the worst first. Unless verbose is set, many that are alike share a line.
func problemLines(st api.Status, verbose bool, s output.Style) (lines []string) {
	entries := st.Conditions
	if !verbose {
		entries = entries.Grouped()
	}

	titles := map[api.Severity]string{api.SeverityDown: "Down", api.SeverityProgress: "In progress", api.SeverityNote: "Notes"}
	section := ""
	for _, c := range entries {
		if title := cmp.Or(titles[c.Severity], "Problems"); title != section {
			section = title
			lines = append(lines, "", s.Bold(title))
		}
		lines = append(lines, "  "+strings.ReplaceAll(c.String(), "\n", "\n    "))
	}
	return lines
}
