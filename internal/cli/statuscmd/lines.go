package statuscmd

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/output"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/planner"
)

// maxNamedNodes is how many nodes the row about all of them names.
const maxNamedNodes = 8

// statusLines returns the status as text. Unless verbose is set, it only has details of devctl's own parts if those need attention.
func statusLines(st view.Status, verbose bool, now time.Time, s output.Style) []string {
	nodes := slices.SortedFunc(slices.Values(slices.Concat(st.Nodes, st.Missing)), planner.CompareNodes)
	sections := [][]string{
		table(view.ServiceGrid(st.Status, now, s)),
		table(view.DatabaseGrid(st, s)),
		view.ShardLines(st.Status, s),
		slices.Concat(stackRows(st.Status, nodes, verbose, now, s), ownRows(st.Status, verbose, now, s)),
		nodeLines(nodes, verbose, now, s),
		unitLines(st.Nodes, now, s),
		repairLines(st.Nodes, now),
	}

	lines := []string{fmt.Sprintf("Stack %s: %s%s", s.Bold(st.Stack), verdictText(st.Status, now, s), deployText(st.Status))}
	for _, section := range sections {
		if len(section) > 0 {
			lines = append(append(lines, ""), section...)
		}
	}
	return append(lines, problemLines(st.Status, verbose, s)...)
}

// table returns no lines for a grid without rows.
func table(g *output.Grid) []string {
	if g.Empty() {
		return nil
	}
	return g.Lines()
}

// deployText follows the verdict, unless the last deploy is complete.
func deployText(st api.Status) string {
	switch {
	case st.Deployed == "":
		return ", nothing deployed yet"
	case st.Settled:
		return ""
	case st.Applied && len(st.Missing) > 0:
		return ", deployed on the nodes that respond"
	}
	return ", changes in progress"
}

func row(name, text string) string { return fmt.Sprintf("%-9s %s", name, text) }

// stackRows describes backups, the features in use, the nodes and the endpoint.
func stackRows(st api.Status, nodes []api.NodeStatus, verbose bool, now time.Time, s output.Style) []string {
	rows := []string{row("backups", view.BackupText(st, now))}
	for _, o := range st.Operations {
		rows = append(rows, row("running", view.OperationText(o, now)))
	}
	for _, archive := range view.Archives(st, verbose, now) {
		rows = append(rows, row("archive", archive))
	}
	for _, one := range st.Scaling {
		rows = append(rows, row("scaling", view.ScalingText(one, now)))
	}
	for _, k := range st.Kinds {
		rows = append(rows, row(k.Name, k.Text))
	}
	return append(rows, row("nodes", nodesText(nodes, s)), row("endpoint", endpointText(st)))
}

func nodesText(nodes []api.NodeStatus, s output.Style) string {
	ready := ops.NamesOf(nodes, func(n api.NodeStatus) bool { return n.State == api.NodeReady })
	text := fmt.Sprintf("%s of %d ready", view.Strengthen(len(ready), len(nodes), s), len(nodes))
	if len(ready) == 0 || len(ready) > maxNamedNodes {
		return text
	}
	return text + ": " + strings.Join(ready, ", ")
}

func endpointText(st api.Status) string {
	switch {
	case len(st.Serving) > 0:
		return "served by " + strings.Join(st.Serving, ", ")
	case st.Endpoint.Address == "":
		return "none yet"
	}
	return fmt.Sprintf("%s, held by %s, stats %s", view.ClientAddress(st.Endpoint.Address, st.Endpoint.Port),
		view.OrNone(st.Endpoint.Holder), view.ClientURL(st.Endpoint.StatsURL))
}

// ownRows describes etcd, the certificates and the deployment.
func ownRows(st api.Status, verbose bool, now time.Time, s output.Style) (rows []string) {
	if etcd := st.Etcd; verbose || etcd.Healthy < etcd.Members {
		snapshot := "no snapshot"
		if !st.Backups.Snapshot.IsZero() {
			snapshot = "snapshot " + view.Age(now.Sub(st.Backups.Snapshot)) + " ago"
		}
		healthy := view.Strengthen(etcd.Healthy, etcd.Members, s)
		rows = append(rows, row("etcd", fmt.Sprintf("%s of %d members healthy, leader %s, %s", healthy, etcd.Members, view.OrNone(etcd.Leader), snapshot)))
	}
	if !verbose {
		return rows
	}

	if c := st.Certificate; c.Owner != "" {
		rows = append(rows, row("tls", fmt.Sprintf("next certificate expires on %s (%s)", c.Expires.Format(time.DateOnly), c.Owner)))
	}
	return append(rows, row("revision", view.OrNone(st.Deployed)))
}

// nodeLines lists the nodes that are not ready or whose reports are old, or all.
func nodeLines(nodes []api.NodeStatus, all bool, now time.Time, s output.Style) []string {
	listed := lists.Filter(nodes, func(n api.NodeStatus) bool { return all || n.State != api.NodeReady || !n.UnitsSeen.IsZero() })
	g := output.NewGrid("NODE", "ROLE", "ZONE", "ADDRESS", "STATE", "UNITS", "HEARTBEAT", "ID")
	for _, n := range listed {
		heartbeat := "-"
		if !n.LastHeartbeat.IsZero() {
			heartbeat = ago(now.Sub(n.LastHeartbeat))
		}
		units := view.UnitCount(n) + asOf(n.UnitsSeen, now)
		g.Row(n.Name, string(n.Role), n.Zone, n.Address, view.NodeState(n, s), units, heartbeat, shortID(n.ID))
	}

	lines := table(g)
	if names := ops.Outdated(nodes); len(names) > 0 {
		lines = append(lines, s.Warn(ops.OutdatedText(names)))
	}
	return lines
}

// unitLines lists the units that are not ready, with their last messages.
func unitLines(nodes []api.NodeStatus, now time.Time, s output.Style) (lines []string) {
	for _, n := range nodes {
		for _, u := range n.Units {
			if u.Ready() {
				continue
			}
			lines = append(lines, "  "+s.Bad(u.On(n.Name))+asOf(n.UnitsSeen, now))
			for line := range strings.Lines(strings.TrimSpace(u.Message)) {
				lines = append(lines, s.Faint("    "+strings.TrimRight(line, "\n")))
			}
		}
	}
	return lines
}

func ago(d time.Duration) string {
	if d >= 2*time.Minute {
		return view.Age(d) + " ago"
	}
	return fmt.Sprintf("%ds ago", max(0, int(d.Round(time.Second).Seconds())))
}

// shortID shortens an ID like Docker does. An ID with a prefix, such as i-, stays whole, because a cloud accepts no short form.
func shortID(id string) string {
	if strings.Contains(id, "-") {
		return id
	}
	return id[:min(12, len(id))]
}
