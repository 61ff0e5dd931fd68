package logshipping

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/observability/logshipping/otlp"
)

const (
	// notableBacklog is the age from which the status shows unsent lines.
	notableBacklog = 10 * time.Second
	// maxNamed is how many nodes a note names.
	maxNamed = 3
)

// correct drops the report of a node without a sender, and makes the texts of others safe for terminals.
func correct(n *api.NodeRecord, current []api.Assignment) {
	if n.Logs == nil {
		return
	}
	if !slices.ContainsFunc(current, func(a api.Assignment) bool { return a.Node == n.Name && isSender(a) }) {
		n.Logs = nil
		return
	}

	logs := *n.Logs // other states may share the record
	logs.Problem = otlp.OneLine(logs.Problem)
	logs.Gap.Reason = otlp.OneLine(logs.Gap.Reason)
	n.Logs = &logs
}

func isBehind(n api.NodeRecord) bool { return n.Logs != nil && n.Logs.Backlog >= notableBacklog }

func hasGap(n api.NodeRecord) bool { return n.Logs != nil && !n.Logs.Gap.Noticed.IsZero() }

func status(v kind.View) kind.Status {
	if !On(v.Deployment) {
		return kind.Status{}
	}

	sending := lists.Count(v.Nodes, func(n api.NodeRecord) bool {
		return n.Logs != nil && n.Logs.Sent > 0 && !isBehind(n)
	})
	text := fmt.Sprintf("%d/%d nodes are up to date at %s", sending, len(v.Nodes), urlOf(v.Deployment).Host)

	return kind.Status{Rows: []api.KindStatus{{Name: "logs", Text: text}}}
}

// notes describes backlogs and gaps. Neither changes the verdict, because no visitor notices them.
func notes(s kind.State) (all api.Conditions) {
	if behind := lists.Filter(s.Nodes, isBehind); len(behind) > 0 {
		all = append(all, backlogNote(behind))
	}

	withGaps := lists.Filter(s.Nodes, hasGap)
	for _, n := range withGaps[:min(len(withGaps), maxNamed)] {
		all = append(all, gapNote(n.Name, n.Logs.Gap))
	}
	if len(withGaps) > maxNamed {
		all = append(all, api.CodeLogsLost.Of("", "log lines of %s are missing too", named(withGaps[maxNamed:])))
	}

	return all
}

// backlogNote quotes the problem of the node that is furthest behind. The others usually have the same.
func backlogNote(behind []api.NodeRecord) api.Condition {
	worst := slices.MaxFunc(behind, func(a, b api.NodeRecord) int { return cmp.Compare(a.Logs.Backlog, b.Logs.Backlog) })
	reason := cmp.Or(worst.Logs.Problem, "the sender is catching up")

	return api.CodeLogsBehind.Of("", "the logs of %s are %s behind: %s", named(behind), worst.Logs.Backlog.Round(time.Second), reason)
}

func gapNote(node string, gap api.LogGap) api.Condition {
	lines := "log lines"
	if gap.Lines > 0 {
		lines = fmt.Sprintf("%d of the log lines", gap.Lines)
	}

	const format = "%s that %s wrote from %s to %s UTC did not reach the receiver: %s"
	from, until := gap.From.UTC().Format(time.DateTime), gap.Until.UTC().Format(time.DateTime)
	return api.CodeLogsLost.Of("", format, lines, node, from, until, gap.Reason).On(node)
}

// named lists the first nodes, and counts the others.
func named(nodes []api.NodeRecord) string {
	names := lists.Map(nodes[:min(len(nodes), maxNamed)], func(n api.NodeRecord) string { return n.Name })
	text := strings.Join(names, ", ")
	if len(nodes) > maxNamed {
		text += fmt.Sprintf(" and %d more", len(nodes)-maxNamed)
	}

	return text
}

func metrics(s kind.State, _ api.Status, to metric.Subject) {
	for _, n := range s.Nodes {
		if n.Logs == nil {
			continue
		}

		node := to.With("node", n.Name)
		node.Add("devctl_logs_backlog_seconds", "Age of the oldest log line that is not sent yet.", n.Logs.Backlog.Seconds())
		node.Add("devctl_logs_sent_total", "Log lines that the receiver has accepted.", float64(n.Logs.Sent))
		node.Add("devctl_logs_lost_total", "Log lines that the receiver will never get.", float64(n.Logs.Lost))
	}
}
