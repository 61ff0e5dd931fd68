package upcmd

import (
	"devctl/api"
	"devctl/internal/cli/session"
)

// onOneMachine returns the lines that say what a stack of working main nodes loses with one machine.
func onOneMachine(d *session.Session, st api.Status) []string {
	if len(st.Nodes) == 1 && len(st.Missing) == 0 && st.Nodes[0].Works {
		return []string{"", "Everything runs on " + st.Nodes[0].Name + ". With three machines, the stack can lose one."}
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
