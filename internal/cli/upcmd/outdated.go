package upcmd

import (
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/cli/session"
)

// renewal says how to replace outdated nodes, one line for each way.
func renewal(d *session.Session, provider string, nodes []api.NodeStatus) []string {
	var workers, slots []string
	for _, n := range nodes {
		switch {
		case !n.Outdated:
		case n.Role == api.RoleWorker:
			workers = append(workers, n.Name)
		default:
			slots = append(slots, n.Name)
		}
	}
	var lines []string
	switch cloud := facts.Of(provider); {
	case api.Platform(provider).Cloud():
		if len(workers) > 0 {
			lines = append(lines, strings.Join(workers, ", ")+": "+d.Command("up")+" replaces them, new ones first")
		}
		if len(slots) > 0 {
			lines = append(lines, strings.Join(slots, ", ")+": "+d.Command("roll")+" replaces them one by one; "+cloud.Title+" never does by itself")
		}
	default:
		if all := append(slots, workers...); len(all) > 0 {
			lines = append(lines, d.Command("up")+" replaces them one by one")
		}
	}
	return lines
}
