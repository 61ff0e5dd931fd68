// Package disruption grants nodes their turn to go down. Reboots, faults, updates and scaling all ask it just before
// they act.
package disruption

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// Time is how long a stack must stay healthy after a disruption. Each node sends a heartbeat in this time.
const Time = 5 * time.Second

// maxReasons is how many reasons a summary lists.
const maxReasons = 3

// Cause is why nodes go down.
type Cause int

const (
	Reboot Cause = iota // by `devctl reboot`, or in the window
	Fault               // by `devctl chaos`, or by its schedule
	Update              // by `devctl up`, `devctl roll`, or scaling
)

// Stack is what the check knows about a stack. Survey reads it.
type Stack struct {
	Status api.Status
	State  kind.State
	Target api.Target
	Turns  []Turn
	Found  []string // problems that the status does not show

	others  []Turn     // of other holders than the one that asks
	needing servers    // that need a node of the request
	store   kind.Store // see Grant
}

// Answer says whether these nodes may go down together now. Without nodes, it only judges the stack.
// An update may be the repair of a stack, so it does not wait for a healthy one.
func (s Stack) Answer(cause Cause, names ...string) api.TurnResponse {
	if cause == Update && !slices.ContainsFunc(names, s.mayBeNeeded) {
		return api.TurnResponse{Granted: true}
	}
	if conflicts := s.conflicts(cause, names); len(conflicts) > 0 {
		return api.TurnResponse{Objections: conflicts}
	}

	objections := s.Losses(cause, names...)
	if cause != Update {
		objections = slices.Concat(s.Problems(), s.operations(), objections)
	} else if final := slices.Concat(s.onlyCopies(names), s.lostVoters(names)); len(final) > 0 {
		return api.TurnResponse{Objections: final, Final: true}
	} else if len(objections) == 0 {
		objections = s.withOtherTurns(names)
	}
	return api.TurnResponse{Granted: len(objections) == 0, Objections: objections}
}

// mayBeNeeded reports false for a main node that neither votes nor serves.
func (s Stack) mayBeNeeded(name string) bool {
	n := s.node(name)
	return n.Role != api.RoleMain || n.State != api.NodeMissing || slices.Contains(s.Status.Etcd.Voters, name)
}

// node returns what is known about a node. One that is in no deployment and sends no heartbeats may still vote.
func (s Stack) node(name string) api.NodeStatus {
	n, known := lists.Find(slices.Concat(s.Status.Nodes, s.Status.Missing), func(n api.NodeStatus) bool { return n.Name == name })
	if !known {
		role, _, _ := strings.Cut(name, "-")
		return api.NodeStatus{Name: name, Role: api.Role(role), State: api.NodeMissing}
	}
	return n
}

// Problems says why the stack is not healthy. Unlike Status.Healthy, this includes its own services and all copies of
// their data.
func (s Stack) Problems() []string {
	st := s.Status
	if !st.Healthy && len(st.Problems) > 0 {
		return st.Problems
	}
	out := slices.Concat(s.Found, incomplete(st))
	for _, one := range st.Services {
		if one.Ready < one.Instances {
			out = append(out, fmt.Sprintf("%d of %d instances of %s are ready", one.Ready, one.Instances, one.Name))
		}
	}
	if len(out) == 0 && !(st.Healthy && st.Settled) {
		return []string{"a change is in progress"}
	}
	return out
}

// Summarize joins the first reasons in one line.
func Summarize(reasons []string) string {
	if more := len(reasons) - maxReasons; more > 0 {
		reasons = append(slices.Clone(reasons[:maxReasons]), fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("%.500s", strings.Join(strings.Fields(strings.Join(reasons, "; ")), " "))
}
