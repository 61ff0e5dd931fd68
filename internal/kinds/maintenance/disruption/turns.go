package disruption

import (
	"cmp"
	"fmt"
	"slices"

	"devctl/api"
)

// turn is the record of a disruption in progress. Each cause stores its turn first, and then looks for the others.
// So if two begin at the same time, at least one sees the other.
type turn struct {
	text    string
	holdsUp []Cause
	repair  string // a lost node that an update may replace anyway
	spent   bool   // its harm shows in the status, so an update may replace any broken node
}

// Conflicts describes the disruptions in progress that must end first.
func (s Stack) Conflicts(cause Cause, nodes ...api.Identity) (out []string) {
	for _, t := range slices.Concat(s.faultTurns(), s.rebootTurns(nodes), s.updateTurns()) {
		repairs := func(n api.Identity) bool { return n.Name == t.repair || t.spent && !s.isReady(n.Name) }
		isRepair := cause == Update && slices.ContainsFunc(nodes, repairs)
		if slices.Contains(t.holdsUp, cause) && !isRepair {
			out = append(out, t.text)
		}
	}
	return slices.Compact(out)
}

// faultTurns returns the open fault. For a while, the status still counts the copies and the vote of a crashed machine.
func (s Stack) faultTurns() []turn {
	f := s.Status.Fault
	if !f.Open() {
		return nil
	}
	stillListed := slices.ContainsFunc(s.Status.Nodes, func(n api.NodeStatus) bool {
		return f.Target.On(n.Name) && n.LastHeartbeat.Before(f.Started.Add(api.MinDowntime))
	})
	text := "the stack has yet to heal from the fault of " + f.Target.String()
	return []turn{{text: text, holdsUp: []Cause{Reboot, Fault, Update}, spent: !stillListed}}
}

// rebootTurns returns the maintenance, and the shutdowns of other servers than these nodes.
func (s Stack) rebootTurns(nodes []api.Identity) (out []turn) {
	server := s.Status.Maintenance.Server()
	if server != "" {
		t := turn{text: "the maintenance of " + server + " is in progress", holdsUp: []Cause{Fault}}
		if s.Status.Maintenance.Step != api.StepWait { // before that, it may wait for an update
			t.holdsUp = append(t.holdsUp, Update)
		}
		if slices.Contains(s.Status.Lost(), server) {
			t.repair = server
		}
		out = append(out, t)
	}
	for _, n := range s.Status.Nodes {
		if n.Stopping && n.Name != server && !includes(nodes, n.Name) {
			out = append(out, turn{text: n.Name + " is shutting down", holdsUp: []Cause{Reboot, Fault, Update}})
		}
	}
	return out
}

// updateTurns returns the signs of an update that changes machines. The stack is healthy between its steps.
// The lock of the state keeps other updates out.
func (s Stack) updateTurns() (out []turn) {
	configs := map[api.Role]string{}
	for _, n := range s.Status.Nodes {
		configs[n.Role] = cmp.Or(configs[n.Role], n.Config)
		t := turn{holdsUp: []Cause{Reboot, Fault}}
		switch {
		case slices.Contains(s.Claimed, n.ID):
			t.text = fmt.Sprintf("an update replaces %s; if it has stopped, run `devctl up` or `devctl roll` again", n.Name)
		case n.Config != configs[n.Role]:
			t.text = fmt.Sprintf("an update has only replaced some of the %s nodes", n.Role)
		default:
			continue
		}
		out = append(out, t)
	}
	return out
}
