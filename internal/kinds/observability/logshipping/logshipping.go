// Package logshipping sends the journal of each node to a service that accepts OTLP over HTTP. A sender on each node posts
// batches to a controller, which adds the secret headers and passes them on.
package logshipping

import (
	"encoding/json"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/observability/logshipping/sender"
	"devctl/units"
)

// Keys in the spec, and the secret with the receiver's headers.
const (
	Setting    = "devctl:logs"
	SettingURL = Setting + ".url"
	Secret     = "logs-headers"
)

const service = "devctl/logs"

var (
	labelsFile = units.Config(units.LogSenderName, "labels.json")
	stateFile  = units.Data(units.LogSenderName) + "/state.json"
)

// Kind is the senders on the nodes, and their relay in the controllers.
var Kind = kind.Kind{
	Units:  senders,
	Keeper: newKeeper,
	Spec: kind.Spec{Settings: []kind.Setting{
		{Key: Setting, Want: "a mapping with the key url, for example {url: " + exampleURL + "}",
			Doc: "Sends the logs of all nodes to a service that accepts OTLP over HTTP. The secret " + Secret + " has its token."},
		{Key: SettingURL, Default: "", Required: true, Example: exampleURL, Check: checkURL, Want: wantURL,
			Doc: "The receiver's full URL for logs. A host without dots is a service of the stack."},
	}},
	Rollout:  kind.Rollout{Independent: func(name string) bool { return name == service }},
	Access:   kind.Access{Correct: correct},
	Health:   kind.Health{Status: status, Conditions: notes, Metrics: metrics},
	Agent:    kind.Agent{Roles: api.Roles(), Run: report, Routes: agentRoutes},
	Commands: []kind.Command{{Use: "send-logs", Help: "send the node's journal to the controllers", Run: sendLogs}},
}

// On reports whether a stack ships its logs.
func On(d api.Deployment) bool { return kind.Value[bool](d, Setting) }

// senders returns a unit for each node. It does not depend on the receiver, so a new URL or token restarts nothing.
func senders(d api.Target, current []api.Assignment) (all []kind.Unit) {
	if !On(d.Deployment) {
		return nil
	}

	unit := units.LogSender()
	previews := previewsOf(d)
	for _, node := range d.Nodes {
		labels := sender.Labels{Stack: d.Stack, Node: node.Name}
		if slices.ContainsFunc(kind.Hosts(d.Deployment), node.Has) {
			labels.Apps = d.Apps.Names
			labels.Previews = previews
		}
		content, _ := json.Marshal(labels) // it is plain data

		assignment := api.Assignment{
			Node: node.Name, Unit: unit.Name, Text: unit.Text, Service: service, Reloads: true,
			Dirs:  []api.File{{Path: units.Data(unit.Name), Mode: 0o700}},
			Files: []api.File{{Path: labelsFile, Mode: 0o600, Content: string(content), Live: true}},
		}
		all = append(all, kind.Unit{Assignment: assignment, Reason: "sends the node's logs"})
	}

	// A node that leaves the stack keeps its sender for as long as it runs, because its other units have yet to stop.
	for _, a := range current {
		if _, runs := d.Releases[a.Node]; isSender(a) && runs && !kind.HasNode(d.Nodes, a.Node) {
			all = append(all, kind.Unit{Assignment: a})
		}
	}

	return all
}

// previewsOf returns the services of the environments. The first alias of each is its name in the Compose file.
func previewsOf(d api.Target) map[string]sender.Preview {
	previews := map[string]sender.Preview{}
	for _, e := range d.Environments {
		for _, s := range e.Services {
			preview := sender.Preview{Environment: e.Name, Service: s.Name}
			if len(s.Aliases) > 0 {
				preview.Service = s.Aliases[0]
			}
			previews[s.Name] = preview
		}
	}

	return previews
}
