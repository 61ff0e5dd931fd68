package daemon

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/agent/execd"
	"devctl/internal/agent/healthcheck"
	"devctl/internal/agent/sshd"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// unitCommands returns the commands that the units of all kinds of services run.
func unitCommands() []kind.Command {
	all := append(slices.Clone(copyCommands), sshd.Command, execd.Command)
	all = append(all, healthcheck.Commands...)
	for _, k := range kinds.All {
		all = append(all, k.Commands...)
	}
	return all
}

// usageOfKinds returns a line for each command of the kinds of services.
func usageOfKinds() (text string) {
	for _, c := range unitCommands() {
		const width = 13
		use := c.Use
		if len(use) > width {
			use += "\n  " + strings.Repeat(" ", width)
		}
		text += fmt.Sprintf("  %-*s %s\n", width, use, c.Help)
	}
	return text
}

// commandOfKinds returns the one that the first argument names.
func commandOfKinds(args []string) (kind.Command, bool) {
	return lists.Find(unitCommands(), func(c kind.Command) bool {
		return len(args) > 0 && args[0] == strings.Fields(c.Use)[0]
	})
}

func newCall(args []string, get getter, log *slog.Logger) kind.Call {
	return kind.Call{
		Args: args, Log: log, Getenv: get, Output: output, Mains: allMains,
		Idle: func() { shrink(log) },
		Busy: unsettle,
		Node: func() (api.Identity, error) {
			n, err := parseNode(get)
			return n.Identity, err
		},
	}
}

// allMains reads the environment again. Unlike currentMains, it also returns the main nodes with fixed addresses.
func allMains() ([]api.Peer, error) {
	get, err := environment()
	if err != nil {
		return nil, err
	}

	return parseMains(get(keyMains))
}
