// Package disruption decides whether nodes may go down now. Reboots, faults, updates and scaling all ask it just before
// they act.
package disruption

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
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

// Stack is what the check knows about a stack.
type Stack struct {
	Status api.Status
	// Needs asks all kinds whether they cannot do without a node now.
	Needs func(api.Status, api.Identity) (bool, error)

	// Only the controllers know the rest. An update can do without it.
	Target  api.Target
	Claimed []string // IDs of the machines that an update takes down
	Found   []string // problems that the status does not show
}

// Objections says why these nodes may not go down together now. Without nodes, it only judges the stack.
// An update may be the repair of a stack, so it does not wait for a healthy one.
func (s Stack) Objections(cause Cause, nodes ...api.Identity) []string {
	if conflicts := s.Conflicts(cause, nodes...); len(conflicts) > 0 {
		return conflicts
	}
	losses := s.Losses(cause, nodes...)
	if cause == Update {
		return losses
	}
	return slices.Concat(s.Problems(), s.backups(), losses)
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
