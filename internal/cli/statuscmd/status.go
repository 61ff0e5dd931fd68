// Package statuscmd has the commands that show how a stack is doing.
package statuscmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/planner"
)

type statusOptions struct {
	format  output.Format
	watch   bool
	verbose bool
}

func NewStatusCommand(sess *session.Session) *cobra.Command {
	var opts statusOptions
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the health of the stack, its nodes and its services",
		Long: `Shows the nodes with their units, etcd, the shards of the Redis cluster, and the worker that owns the endpoint (virtual
IP). The information comes from the stack's controllers (the control plane). They warn 30 days before a certificate
expires.

The first line has the verdict:

- healthy: visitors are served, and nothing is missing. A deploy may be in progress.
- degraded: they are served, but something needs attention, such as a lost node or copy, a failed backup or a
  nearly full disk.
- down: a service, a database or the endpoint does not serve.

A node has one of these states:

- ready: it sends heartbeats, and all its units work.
- degraded: a unit does not work. Its last log lines are shown.
- missing: it sends no heartbeats. It has not joined yet, hangs, or is being replaced.

A node is outdated if it runs an older machine configuration than the stack's newest.

The exit code is 0 for a healthy or degraded stack. It is 1 if the stack is down, as it is without a quorum of etcd,
or if its controllers do not respond. In JSON, missing nodes are in "missing", not in "nodes".

With --watch, a terminal is updated every 2 seconds. Other outputs get a line for each change, or a document with
-o json.`,
		Example: `  devctl status
  devctl status --watch
  devctl status -o json | jq -e '.verdict == "healthy"'
  devctl status -o json | jq -r '.nodes + .missing | .[] | select(.state != "ready") | .name'
  devctl status -o json | jq -r '.nodes[] | select(.outdated) | .name'`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runStatus(cmd.Context(), sess, opts) },
	}
	cmdutil.AddFormat(cmd, &opts.format)
	cmd.Flags().BoolVarP(&opts.watch, "watch", "w", false, "keep updating until interrupted")
	cmd.Flags().BoolVarP(&opts.verbose, "verbose", "v", false, "with --watch, also print a line for each change of a unit")
	return cmd
}

func runStatus(ctx context.Context, sess *session.Session, opts statusOptions) error {
	c, err := sess.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if opts.watch {
		return watchStatus(ctx, sess, c, opts)
	}
	st, err := askVerdict(ctx, sess, c)
	if err != nil {
		return errors.Join(err, writeOutage(sess, opts.format, err))
	}

	if err := sess.Write(opts.format, st, statusLines(st, sess.Now(), sess.OutStyle())...); err != nil {
		return err
	}
	if st.Verdict == api.VerdictDown {
		return &cmdutil.ExitError{Code: cmdutil.ExitFailed}
	}
	return nil
}

// statusLines returns the status as text.
func statusLines(st api.Status, now time.Time, s output.Style) []string {
	deployed := "nothing deployed yet"
	if st.Deployed != "" {
		deployed = "deployment " + st.Deployed + " runs"
		if !st.Settled && st.Applied && len(st.Missing) > 0 {
			deployed += " on the nodes that respond"
		} else if !st.Settled {
			deployed = "deployment " + st.Deployed + " in progress"
		}
	}
	lines := []string{fmt.Sprintf("Stack %s: %s, %s", s.Bold(st.Stack), verdictText(st, now, s), deployed), ""}
	expected := slices.SortedFunc(slices.Values(slices.Concat(st.Nodes, st.Missing)), planner.CompareNodes)
	lines = append(lines, nodeGrid(expected, now, s).Lines()...)
	if names := ops.Outdated(st.Nodes); len(names) > 0 {
		lines = append(lines, s.Warn(ops.OutdatedText(names)))
	}
	lines = append(lines, unitLines(st.Nodes, now, s)...)
	lines = append(lines, repairLines(st.Nodes, now)...)
	lines = append(lines, "")
	lines = append(lines, serviceLines(st, now, s)...)
	return append(lines, problemLines(st, s)...)
}

func nodeGrid(nodes []api.NodeStatus, now time.Time, s output.Style) *output.Grid {
	g := output.NewGrid("NODE", "ROLE", "ZONE", "ADDRESS", "STATE", "UNITS", "HEARTBEAT", "ID")
	for _, n := range nodes {
		heartbeat := "-"
		if !n.LastHeartbeat.IsZero() {
			heartbeat = ago(now.Sub(n.LastHeartbeat))
		}
		units := view.UnitCount(n) + asOf(n.UnitsSeen, now)
		g.Row(n.Name, string(n.Role), n.Zone, n.Address, view.NodeState(n, s), units, heartbeat, shortID(n.ID))
	}
	return g
}

// unitLines lists the units that are not ready, with their last messages.
func unitLines(nodes []api.NodeStatus, now time.Time, s output.Style) []string {
	var lines []string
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
	if len(lines) > 0 {
		lines = append([]string{""}, lines...)
	}
	return lines
}

// serviceLines describes etcd, Redis, the endpoint and the stack's own services.
func serviceLines(st api.Status, now time.Time, s output.Style) []string {
	endpoint := "none yet"
	if len(st.Serving) > 0 {
		endpoint = "served by " + strings.Join(st.Serving, ", ")
	} else if st.Endpoint.Address != "" {
		endpoint = fmt.Sprintf("%s, held by %s, stats %s", view.ClientAddress(st.Endpoint.Address, st.Endpoint.Port),
			view.OrNone(st.Endpoint.Holder), view.ClientURL(st.Endpoint.StatsURL))
	}
	lines := []string{
		fmt.Sprintf("etcd      %s of %d members healthy, leader %s", view.Strengthen(st.Etcd.Healthy, st.Etcd.Members, s), st.Etcd.Members, view.OrNone(st.Etcd.Leader)),
		"endpoint  " + endpoint,
		"backups   " + view.BackupText(st, now),
	}
	if c := st.Certificate; c.Owner != "" { // older controllers do not say
		lines = append(lines, fmt.Sprintf("tls       next certificate expires on %s (%s)", c.Expires.Format(time.DateOnly), c.Owner))
	}
	for _, one := range st.Scaling {
		lines = append(lines, "scaling   "+view.ScalingText(one, now))
	}
	for _, k := range st.Kinds {
		lines = append(lines, fmt.Sprintf("%-9s %s", k.Name, k.Text))
	}
	for _, b := range st.PostgresBackups {
		lines = append(lines, "archive   "+b.Server+": "+b.Summary(now))
	}
	lines = append(lines, view.ShardLines(st, s)...)
	if len(st.Services) > 0 {
		lines = append(lines, "")
		lines = append(lines, view.ServiceGrid(st, now, s).Lines()...)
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
