package logshipping

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/observability/logshipping/otlp"
)

// notableBacklog is the age from which the status shows unsent lines.
const notableBacklog = 10 * time.Second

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
	for _, n := range s.Nodes {
		if isBehind(n) {
			reason := cmp.Or(n.Logs.Problem, "the sender is catching up")
			c := api.CodeLogsBehind.Of("", "the logs of %s are %s behind: %s", n.Name, n.Logs.Backlog.Round(time.Second), reason)
			all = append(all, c.On(n.Name))
		}
		if hasGap(n) {
			all = append(all, gapNote(n.Name, n.Logs.Gap))
		}
	}
	return all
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
