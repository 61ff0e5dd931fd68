package view

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/cli/output"
	"devctl/internal/cli/progress"
	"devctl/internal/cli/session"
	"devctl/internal/kinds"
	"devctl/internal/ops"
	"devctl/stacks"
)

// ShowNodes shows how far the nodes are, and what is missing.
func ShowNodes(sess *session.Session, show *progress.Display, spec *stacks.Spec, st api.Status) {
	show.Rows(nodeRows(spec, st, sess.ErrStyle()))
	show.Wait(WaitingFor(spec, st))
}

// nodeRows returns a row for each expected node, including nodes that the controllers do not see yet.
func nodeRows(spec *stacks.Spec, st api.Status, s output.Style) ([]string, []progress.Row) {
	var rows []progress.Row
	for _, id := range spec.Identities() {
		n, joined := ops.NodeOf(st, id.Name)
		if !joined {
			state := s.Faint("joining")
			if slices.Contains(st.Lost(), id.Name) {
				state = s.Bad(api.NodeMissing)
			}
			rows = append(rows, progress.Row{Key: id.Name, Cells: []string{id.Name, id.Zone, state, "", ""}})
			continue
		}
		busy := busyUnits(n)
		line := fmt.Sprintf("%s: %s, %s units ready", n.Name, n.State, UnitCount(n))
		if len(busy) > 0 {
			line += ", waiting for " + strings.Join(busy, ", ")
		}
		rows = append(rows, progress.Row{
			Key:   id.Name,
			Cells: []string{n.Name, n.Zone, NodeState(n, s), UnitCount(n), strings.Join(busy, ", ")},
			Line:  line,
		})
	}
	return []string{"NODE", "ZONE", "STATE", "UNITS", "NOT READY"}, rows
}

// busyUnits returns the units of a node that are not ready yet, with their state.
func busyUnits(n api.NodeStatus) []string {
	var busy []string
	for _, u := range n.Units {
		if !u.Ready() {
			busy = append(busy, fmt.Sprintf("%s (%s)", strings.TrimSuffix(u.Name, ".service"), u.Active))
		}
	}
	return busy
}

// WaitingFor returns the first thing that is missing until the stack is settled.
func WaitingFor(spec *stacks.Spec, st api.Status) string {
	live := map[string]bool{}
	var busy []string
	for _, n := range st.Nodes {
		live[n.Name] = true
		for _, unit := range busyUnits(n) {
			busy = append(busy, unit+" on "+n.Name)
		}
	}
	var missing []string
	for _, id := range spec.Identities() {
		if !live[id.Name] && !slices.Contains(st.Lost(), id.Name) {
			missing = append(missing, id.Name)
		}
	}
	switch lacking := kinds.Lacks(st); {
	case len(missing) > 0:
		return strings.Join(missing, ", ") + " to join"
	case len(busy) > 0:
		return strings.Join(busy, ", ")
	case lacking != "":
		return lacking
	case st.Endpoint.Holder == "" && len(st.Serving) == 0:
		return "a worker to take the endpoint's address"
	case len(st.Problems) > 0:
		return "the stack to become healthy: " + st.Problems[0]
	default:
		return "the controllers to finish"
	}
}

func NodeState(n api.NodeStatus, s output.Style) string {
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

// UnitCount returns how many of a node's units are ready: 3/4. It is unknown for a missing node.
func UnitCount(n api.NodeStatus) string {
	if n.State == api.NodeMissing {
		return "-"
	}
	return fmt.Sprintf("%d/%d", n.ReadyUnits(), len(n.Units))
}
