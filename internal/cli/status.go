package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/output"
	"devctl/internal/kinds/plan"
	"devctl/internal/ops"
)

type statusOptions struct {
	format output.Format
	watch  bool
}

func newStatusCommand(d *deps) *cobra.Command {
	var opts statusOptions
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of the stack: nodes, units, etcd, Redis, endpoint",
		Long: `Shows the nodes with their units, etcd, the shards of the Redis cluster, and the worker that holds the endpoint's
address. The information comes from the stack's controllers. They warn 30 days before a certificate expires.

A node has one of these states:

- ready: it sends heartbeats, and all its units work.
- degraded: a unit does not work. Its last log lines are shown.
- missing: it sends no heartbeats. It has not joined yet, hangs, or is being replaced.

A node is outdated if it runs an older machine configuration than the stack's newest.

The exit code is 0 if the controllers answered, even if the stack is not healthy. In JSON, check the field
"healthy". Missing nodes are in "missing", not in "nodes".

With --watch, a terminal is updated every 2 seconds. Other outputs get a line for each change, or a document with
-o json.`,
		Example: `  devctl status
  devctl status --watch
  devctl status -o json | jq -r '.nodes + .missing | .[] | select(.state != "ready") | .name'
  devctl status -o json | jq -r '.nodes[] | select(.outdated) | .name'`,
		Args: exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runStatus(cmd.Context(), d, opts) },
	}
	addFormat(cmd, &opts.format)
	cmd.Flags().BoolVarP(&opts.watch, "watch", "w", false, "keep updating until interrupted")
	return cmd
}

func runStatus(ctx context.Context, d *deps, opts statusOptions) error {
	c, err := d.connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if opts.watch {
		return watchStatus(ctx, d, c, opts)
	}
	st, err := askStatus(ctx, d, c)
	if err != nil {
		return err
	}
	return writeStatus(d.streams.Out, d, opts.format, st)
}

// askStatus asks the controllers once.
func askStatus(ctx context.Context, d *deps, c cluster) (api.Status, error) {
	st, err := d.stack(c).Status(ctx)
	if next := (*ops.NextError)(nil); d.global.access != "" && errors.As(err, &next) {
		return st, next.Err // the next commands need more than the access of a user
	}
	return st, err
}

func writeStatus(w io.Writer, d *deps, format output.Format, st api.Status) error {
	return output.Write(w, format, st, func(w io.Writer) error {
		_, err := io.WriteString(w, strings.Join(statusLines(st, d.now(), d.outStyle()), "\n")+"\n")
		return err
	})
}

// statusLines returns the status as text.
func statusLines(st api.Status, now time.Time, s output.Style) []string {
	health := s.Good("healthy")
	if len(st.Problems) > 0 {
		health = s.Warn("healthy, but there are problems")
	}
	if !st.Healthy {
		health = s.Bad("not healthy")
	}
	deployed := "nothing deployed yet"
	if st.Deployed != "" {
		deployed = "deployment " + st.Deployed + " runs"
		if !st.Settled {
			deployed = "deployment " + st.Deployed + " in progress"
		}
	}
	lines := []string{fmt.Sprintf("Stack %s: %s, %s", s.Bold(st.Stack), health, deployed), ""}
	expected := slices.SortedFunc(slices.Values(slices.Concat(st.Nodes, st.Missing)), plan.CompareNodes)
	lines = append(lines, nodeGrid(expected, now, s).Lines()...)
	if names := ops.Outdated(st.Nodes); len(names) > 0 {
		lines = append(lines, s.Warn(ops.OutdatedText(names)))
	}
	lines = append(lines, unitLines(st.Nodes, s)...)
	lines = append(lines, "")
	lines = append(lines, serviceLines(st, now, s)...)
	if len(st.Problems) > 0 {
		lines = append(lines, "", s.Bold("Problems"))
		for _, problem := range st.Problems {
			lines = append(lines, "  "+strings.ReplaceAll(problem, "\n", "\n    "))
		}
	}
	return lines
}

func nodeGrid(nodes []api.NodeStatus, now time.Time, s output.Style) *output.Grid {
	g := output.NewGrid("NODE", "ROLE", "ZONE", "ADDRESS", "STATE", "UNITS", "HEARTBEAT", "ID")
	for _, n := range nodes {
		heartbeat := "-"
		if !n.LastHeartbeat.IsZero() {
			heartbeat = ago(now.Sub(n.LastHeartbeat))
		}
		g.Row(n.Name, string(n.Role), n.Zone, n.Address, nodeState(n, s), unitCount(n), heartbeat, shortID(n.ID))
	}
	return g
}

func nodeState(n api.NodeStatus, s output.Style) string {
	state := s.Warn(n.State)
	switch n.State {
	case api.NodeReady:
		state = s.Good(n.State)
	case api.NodeMissing:
		state = s.Bad(n.State)
	}
	if n.Outdated {
		state += s.Warn(", outdated")
	}
	return state
}

// unitCount returns how many of a node's units are ready: 3/4. It is unknown for a missing node.
func unitCount(n api.NodeStatus) string {
	if n.State == api.NodeMissing {
		return "-"
	}
	return fmt.Sprintf("%d/%d", n.ReadyUnits(), len(n.Units))
}

// unitLines lists the units that are not ready, with their last messages.
func unitLines(nodes []api.NodeStatus, s output.Style) []string {
	var lines []string
	for _, n := range nodes {
		for _, u := range n.Units {
			if u.Ready() {
				continue
			}
			lines = append(lines, "  "+s.Bad(u.On(n.Name)))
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
	if st.Endpoint.Address != "" {
		endpoint = fmt.Sprintf("%s, held by %s, stats %s", joinPort(st.Endpoint.Address, st.Endpoint.Port), orNone(st.Endpoint.Holder), st.Endpoint.StatsURL)
	}
	lines := []string{
		fmt.Sprintf("etcd      %s of %d members healthy, leader %s", strengthen(st.Etcd.Healthy, st.Etcd.Members, s), st.Etcd.Members, orNone(st.Etcd.Leader)),
		"endpoint  " + endpoint,
		"backups   " + backupText(st.Backups, now),
	}
	if c := st.Certificate; c.Owner != "" { // older controllers do not say
		lines = append(lines, fmt.Sprintf("tls       next certificate expires on %s (%s)", c.Expires.Format(time.DateOnly), c.Owner))
	}
	lines = append(lines, shardLines(st, s)...)
	if len(st.Services) > 0 {
		lines = append(lines, "")
		lines = append(lines, serviceGrid(st, now, s).Lines()...)
	}
	return lines
}

// runText says how a service that ends by itself is doing.
func runText(service api.ServiceStatus, now time.Time, s output.Style) string {
	switch {
	case service.Running != nil:
		return "runs on " + cmp.Or(service.Running.Node, "no worker yet")
	case service.Last == nil:
		return "has not run yet"
	case service.Last.Error != "":
		return s.Bad("failed") + " " + age(now.Sub(service.Last.Ended)) + " ago"
	default:
		return "ran " + age(now.Sub(service.Last.Ended)) + " ago"
	}
}

// serviceGrid lists the stack's own services and where clients reach them.
func serviceGrid(st api.Status, now time.Time, s output.Style) *output.Grid {
	g := output.NewGrid("SERVICE", "READY", "ENDPOINT")
	for _, service := range st.Services {
		ready := fmt.Sprintf("%s/%d", strengthen(service.Ready, service.Instances, s), service.Instances)
		if service.Trigger != nil {
			ready = runText(service, now, s)
		}
		g.Row(service.Name, ready, strings.Join(published(st.Endpoint.Address, service), ", "))
	}
	return g
}

// published returns where clients reach a service.
func published(endpoint string, s api.ServiceStatus) []string {
	out := []string{}
	for _, port := range s.Ports {
		if port.Published > 0 {
			out = append(out, fmt.Sprintf("%s:%d", endpoint, port.Published))
		}
	}
	return out
}

func strengthen(healthy, of int, s output.Style) string {
	text := fmt.Sprint(healthy)
	if healthy < of {
		return s.Warn(text)
	}
	return text
}

func ago(d time.Duration) string {
	return fmt.Sprintf("%ds ago", max(0, int(d.Round(time.Second).Seconds())))
}

// shortID shortens an ID like Docker does.
func shortID(id string) string { return id[:min(12, len(id))] }
