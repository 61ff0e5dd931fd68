package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/output"
	"devctl/internal/cli/progress"
	"devctl/internal/kinds"
	"devctl/internal/ops"
	"devctl/stacks"
	"devctl/units"
)

// Rollout shows a deployment: a line for each service, and the log of each instance that it waits for. If the display
// shows details, it adds nodes, units and events.
type Rollout struct {
	show  *progress.Display
	style output.Style
	spec  *stacks.Spec        // nil if the command reads none
	logs  map[string][]string // the last lines of each service, which are already printed
	begun time.Time           // of the first status
}

// NewRollout returns a Rollout that has shown nothing yet.
func NewRollout(show *progress.Display, style output.Style, spec *stacks.Spec) *Rollout {
	return &Rollout{show: show, style: style, spec: spec, logs: map[string][]string{}}
}

// Event shows an event. None is an error, because the deployment may still succeed.
func (r *Rollout) Event(e api.Event) {
	if api.IsInstance(e.Unit) && !r.show.ShowsDetails() { // the line of its service says it
		return
	}
	level := progress.Info
	if e.Level == "warning" || e.Level == "error" {
		level = progress.Warn
	}
	text := e.Message
	unnamed := lists.Filter([]string{e.Node, e.Unit}, func(name string) bool { return !strings.Contains(text, name) })
	if len(unnamed) > 0 {
		text = strings.Join(unnamed, " ") + ": " + text
	}
	r.show.Detail(level, text)
}

// Status shows how far the deployment is.
func (r *Rollout) Status(st api.Status) {
	r.begun = cmp.Or(r.begun, r.show.Now())
	var rows []progress.Row
	for _, s := range st.Services {
		if s.Trigger != nil && !s.Trigger.Once() {
			continue
		}
		routine := !r.show.ShowsDetails() && !r.needsAttention(s)
		if !routine {
			r.printLog(s)
		}

		state, note := ServiceProgress(s), pendingCause(s)
		line := strings.TrimSuffix(s.Name+" "+state+": "+note, ": ")
		rows = append(rows, progress.Row{
			Key: "service " + s.Name, Cells: []string{s.Name, state, note}, Line: line,
			Essential: true, Routine: routine,
		})
	}
	if r.spec == nil || !r.show.ShowsDetails() {
		r.show.Rows(nil, rows)
		r.show.Wait(briefWait(st))
		return
	}
	header, nodes := nodeRows(r.spec, st, r.style)
	for _, row := range rows {
		row.Cells = []string{row.Cells[0], "", row.Cells[1], "", row.Cells[2]}
		nodes = append(nodes, row)
	}
	r.show.Rows(header, nodes)
	r.show.Wait(WaitingFor(r.spec, st))
}

// usualStart is how long an instance may start before its log is worth reading.
const usualStart = 20 * time.Second

// needsAttention reports whether the instance that a service waits for has failed, or has a log that is worth reading now.
func (r *Rollout) needsAttention(s api.ServiceStatus) bool {
	u := s.Pending
	if u == nil {
		return false
	}
	hasLog := u.Message != "" && u.Message != u.Cause
	return u.Failed() || u.Crashes > 0 || hasLog && (s.Trigger != nil || r.show.Now().Sub(r.begun) >= usualStart)
}

// printLog prints the new lines of the instance that a service waits for.
func (r *Rollout) printLog(s api.ServiceStatus) {
	if s.Pending == nil {
		return
	}
	log := strings.TrimSuffix(s.Pending.Message, s.Pending.Cause)
	lines := strings.FieldsFunc(log, func(c rune) bool { return c == '\n' })
	for _, line := range lines {
		if !slices.Contains(r.logs[s.Name], line) {
			r.show.Print(progress.Info, r.style.Faint(s.Name+" | "+line))
		}
	}
	if len(lines) > 0 {
		r.logs[s.Name] = lines
	}
}

// ServiceProgress says how far the latest version of a service is.
func ServiceProgress(s api.ServiceStatus) string {
	switch {
	case s.Stopped:
		return "stopped"
	case s.Trigger == nil:
		return fmt.Sprintf("%d/%d ready", s.Ready-s.Outdated, s.Instances)
	case s.Done:
		return "done"
	case s.Pending != nil && s.Pending.Active == "failed", s.Running == nil && s.Last != nil && s.Last.Error != "":
		return "failed"
	case s.Pending == nil:
		return "waits"
	case s.Pending.Crashes > 0 && s.Pending.Crashes >= s.Trigger.Attempts:
		return "failed"
	case s.Pending.Message != "":
		return "is tried again"
	}
	return "runs"
}

// pendingCause explains the progress of a service, or returns "".
func pendingCause(s api.ServiceStatus) string {
	switch u := s.Pending; {
	case u == nil && s.Outdated > 0 && s.Outdated == s.Ready:
		return "the old version serves"
	case u == nil:
		return ""
	case u.Cause == "" && u.Active == "deactivating" && s.Trigger == nil:
		return "the previous container stops"
	case u.Cause == "":
		return ""
	}
	subject, cause := "it", strings.TrimPrefix(s.Pending.Cause, s.Name)
	if s.Ready > s.Outdated && !s.Pending.Ready() {
		subject = "the next instance"
	}
	if s.Pending.Active == "activating" && strings.HasPrefix(cause, " does not ") {
		cause, _, _ = strings.Cut(cause, ",") // only a failure needs the rest
		cause += " yet"
	}
	return subject + cause
}

// briefWait is WaitingFor without units.
func briefWait(st api.Status) string {
	joining := ops.NamesOf(st.Missing, func(n api.NodeStatus) bool { return n.ID == "" })
	preparing := ops.NamesOf(st.Nodes, func(n api.NodeStatus) bool { return n.State == api.NodeDegraded })
	var services []string
	for _, s := range st.Services {
		if s.Ready-s.Outdated < s.Instances || (s.Trigger.Once() && !s.Done) {
			services = append(services, s.Name)
		}
	}
	switch lacking := kinds.Lacks(st); {
	case len(joining) > 0:
		return strings.Join(joining, ", ") + " to join"
	case lacking != "":
		return lacking
	case len(services) > 0:
		return cmp.Or(prerequisite(st), strings.Join(services, ", "))
	case len(preparing) > 0:
		return strings.Join(preparing, ", ") + " to get ready"
	case st.Healthy && len(st.Services) > 0:
		return "the new version to keep running"
	}
	return "the nodes to apply it"
}

// prerequisite returns what has to happen before services can start, or "".
func prerequisite(st api.Status) string {
	loads := func(u api.UnitStatus) bool { return units.IsImage(u.Name) && !u.Ready() }
	loading := ops.NamesOf(st.Nodes, func(n api.NodeStatus) bool { return slices.ContainsFunc(n.Units, loads) })
	if len(loading) > 0 {
		return strings.Join(loading, ", ") + " to load images"
	}
	for _, server := range st.Postgres {
		if _, runs := server.Primary(); !runs && !server.Deleted {
			return "PostgreSQL server " + server.Name + " to start"
		}
	}
	return ""
}
