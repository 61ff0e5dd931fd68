package machines

import (
	"fmt"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
	"devctl/units"
)

// pendingSnippets returns a node's check of its Butane snippets, unless it has passed or the node has none.
func pendingSnippets(n api.NodeStatus) (check api.UnitStatus, pending bool) {
	return lists.Find(n.Units, func(u api.UnitStatus) bool { return u.Name == units.SnippetsName && !u.Ready() })
}

// snippetsError returns an error if that check has not passed. The node still works, so only rolls wait for it.
func snippetsError(n api.NodeStatus) error {
	check, pending := pendingSnippets(n)
	switch {
	case !pending:
		return nil
	case check.Failed():
		log := strings.ReplaceAll("\n"+check.Message, "\n", "\n    ")
		return fmt.Errorf("a unit of the Butane snippets fails on %s:%s", n.Name, log)
	}
	return fmt.Errorf("the units of the Butane snippets still start on %s", n.Name)
}

// failedSnippets is snippetsError without a check that still runs.
func failedSnippets(n api.NodeStatus) error {
	if check, _ := pendingSnippets(n); !check.Failed() {
		return nil
	}
	return snippetsError(n)
}

// checkRolledSnippets keeps a repeated roll from taking a broken snippet to the next node.
func (r Roll) checkRolledSnippets(st api.Status, next api.Identity) error {
	if n, live := ops.NodeOf(st, next.Name); !live || n.Config == r.Configs[n.Role] {
		return nil // its replacement is a repair
	}

	for _, n := range st.Nodes {
		if err := snippetsError(n); err != nil && n.Config == r.Configs[n.Role] {
			return err
		}
	}
	return nil
}

// failedSnippets returns an error if a unit of the snippets fails on a new worker.
func (c crew) failedSnippets() error {
	for _, w := range c.workers {
		if err := failedSnippets(w.NodeStatus); err != nil && !w.outdated {
			return err
		}
	}
	return nil
}
