package planview

import (
	"fmt"
	"strings"
	"testing"

	"devctl/internal/engine"
	"devctl/internal/ops/guard"
)

func TestChangesOfOwnServers(t *testing.T) {
	t.Parallel()
	group := func(machines string) map[string]any {
		var nodes []any
		for i, machine := range strings.Fields(machines) {
			nodes = append(nodes, map[string]any{"name": fmt.Sprint("main-", i+1), "machine": machine})
		}
		return map[string]any{"nodes": nodes}
	}
	for _, test := range []struct{ before, after, actions, losses string }{
		{"a", "a b c", "install [main-2 main-3], update [main-1]", "[]"},
		{"a b c", "a x c", "replace [main-2], update [main-1 main-3]", "[main-2 is replaced (another machine, or reinstalled)]"},
		{"a b c d", "a b c", "update [main-1 main-2 main-3], remove [main-4]", "[main-4 is deleted]"},
	} {
		e := engine.Event{
			Kind: engine.KindPlanned, Op: engine.OpUpdate, Type: "devctl:servers:NodeGroup", Name: "main",
			Old: group(test.before), New: group(test.after),
		}
		var actions []string
		for _, m := range serverMachines(e) {
			actions = append(actions, fmt.Sprintf("%s %v", m.Action, m.Nodes))
		}
		losses := fmt.Sprint(guard.Losses([]engine.Event{e}))
		if strings.Join(actions, ", ") != test.actions || losses != test.losses {
			t.Errorf("%s to %s: actions %q, losses %s", test.before, test.after, actions, losses)
		}
	}
}
