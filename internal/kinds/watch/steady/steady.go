// Package steady says why a stack should not be disturbed now, by a fault or by a reboot.
package steady

import (
	"cmp"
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

// Problems says why the stack is not healthy. Unlike Status.Healthy, this includes its own services and all copies of
// their data. found are the problems that the status does not show.
func Problems(st api.Status, found []string) []string {
	if !st.Healthy && len(st.Problems) > 0 {
		return st.Problems
	}
	out := slices.Concat(found, incomplete(st))
	for _, s := range st.Services {
		if s.Ready < s.Instances {
			out = append(out, fmt.Sprintf("%d of %d instances of %s are ready", s.Ready, s.Instances, s.Name))
		}
	}
	if len(out) == 0 && !(st.Healthy && st.Settled) {
		return []string{"a change is in progress"}
	}
	return out
}

// Updates describes the signs of an update that replaces machines. The stack is healthy between its steps. taken are
// the IDs of the machines that it deletes.
func Updates(st api.Status, taken []string) (out []string) {
	configs := map[api.Role]string{}
	for _, n := range st.Nodes {
		configs[n.Role] = cmp.Or(configs[n.Role], n.Config)
		switch {
		case slices.Contains(taken, n.ID):
			out = append(out, fmt.Sprintf("an update replaces %s; if it has stopped, run `devctl up` or `devctl roll` again", n.Name))
		case n.Config != configs[n.Role]:
			out = append(out, fmt.Sprintf("an update has only replaced some of the %s nodes", n.Role))
		}
	}
	return slices.Compact(out)
}

// Summarize joins the first reasons in one line.
func Summarize(reasons []string) string {
	if more := len(reasons) - maxReasons; more > 0 {
		reasons = append(slices.Clone(reasons[:maxReasons]), fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("%.500s", strings.Join(strings.Fields(strings.Join(reasons, "; ")), " "))
}
