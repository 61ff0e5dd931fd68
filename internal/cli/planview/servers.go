package planview

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/engine"
	"devctl/internal/network/hostnet"
	"devctl/internal/ops/resources"
)

// The inputs of the user's own servers whose changes restart parts of devctl, and those that interrupt nothing.
var (
	restartingServers = map[string]string{"config": "configuration", "secrets": "secrets"}
	quietOnServers    = map[string]string{"network": "firewall", "images": "images", "nodes": "list of servers"}
)

// serverMachines returns the actions for the user's own servers.
func serverMachines(e engine.Event) []Machines {
	before, after := resources.Nodes(e.Old["nodes"]), resources.Nodes(e.New["nodes"])
	if e.Op == engine.OpCreate {
		return some(Machines{Action: ActionInstall, Nodes: after, Order: together, By: byDevctl})
	}
	each := func(action Action, nodes []string, why ...string) Machines {
		return Machines{Action: action, Nodes: nodes, Order: oneByOne, By: byDevctl, Why: why}
	}
	replaced := resources.OtherMachines(e)
	finished, _ := e.OldOutputs["machines"].(map[string]any)
	added := lists.Filter(lists.Without(after, replaced), func(name string) bool {
		return !slices.Contains(before, name) || (finished != nil && finished[name] == nil)
	})
	update := each(ActionUpdate, lists.Without(after, slices.Concat(added, replaced)), reasons(e.Diff, restartingServers, false)...)
	if quiet := reasons(e.Diff, quietOnServers, false); len(update.Why) == 0 && len(quiet) > 0 {
		update.Order, update.Why = together, quiet
	}
	if len(update.Why) == 0 {
		update.Why = []string{"only what an earlier update has left undone"}
	}
	return some(
		each(ActionInstall, added),
		each(ActionReplace, replaced, "it is another machine, or was reinstalled"),
		update,
		each(ActionRemove, lists.Without(before, after)),
	)
}

// addServers adds the rules in the network of the user's own servers.
func (in inbound) addServers(text string) {
	var network hostnet.Network
	if json.Unmarshal([]byte(text), &network) != nil { // that of a local stack is a name
		return
	}
	in["SSH"] = network.Admins
	for _, open := range network.Open {
		in[open.Ports.String()] = append(in[open.Ports.String()], open.From...)
	}
}

// firewallText describes these rules, one on each line.
func firewallText(network string) string {
	in := inbound{}
	in.addServers(network)
	var b strings.Builder
	for _, ports := range slices.SortedFunc(maps.Keys(in), resources.ByNumber) {
		fmt.Fprintf(&b, "%s from %s\n", ports, strings.Join(in[ports], ", "))
	}
	return b.String()
}

// serverNotice returns the effect of one of these actions.
func serverNotice(m Machines) (Notice, string) {
	switch {
	case m.Action == ActionInstall:
		return NoticeNothing, ""
	case m.Action != ActionUpdate:
		return NoticeReconnect, "the old server loses devctl and its copy of the data, and its clients reconnect"
	case m.Order == together:
		return NoticeNothing, "nothing restarts"
	}
	return NoticeNothing, "only the changed parts of devctl restart, and services keep running"
}
