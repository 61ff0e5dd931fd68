package upcmd

import (
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/cli/session"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// onOneMachine returns the lines that say what a stack of working main nodes loses with one machine.
func onOneMachine(d *session.Session, spec *stacks.Spec, st api.Status) []string {
	if len(st.Nodes) == 1 && len(st.Missing) == 0 && st.Nodes[0].Works {
		return []string{"", "Everything runs on " + st.Nodes[0].Name + ". To keep serving without it, the stack needs " +
			forFailover(compose.WithServices(*spec, d.Environ())) + "."}
	}
	var lines []string
	for _, row := range st.Kinds {
		if row.Name == api.OneCopyRow {
			lines = append(lines, "  "+row.Text)
		}
	}
	if len(lines) == 0 {
		return nil
	}
	head := "This data is still on one machine (" + d.Command("status") + " shows the current list):"
	return append([]string{"", d.OutStyle().Warn(head)}, lines...)
}

// forFailover lists what a stack of one machine needs to keep serving without it.
func forFailover(spec *stacks.Spec) string {
	needs := []string{"three machines"}
	if slices.ContainsFunc(spec.Composed, func(s api.Service) bool { return len(s.Volumes) > 0 }) {
		needs = append(needs, "volumes with `replicated: true`")
	}
	if spec.HasFixedRecords() {
		needs = append(needs, "a load balancer (devctl:endpoint.balancers) or DNS that follows (devctl:dns)")
	}
	return strings.Join(needs, ", and ")
}
