package api

import (
	"fmt"
	"slices"

	"devctl/api/facts"
)

// SparesFile tells the supervisor of a local stack which spares should run, as JSON: true or false by name. It is relative to
// SnapshotsDir, the only volume that all main nodes write to.
const SparesFile = "spares/wanted.json"

// IsSpare reports whether a node is one of the Spares.
func (d *Deployment) IsSpare(node string) bool {
	return d != nil && slices.ContainsFunc(d.Spares, func(n Identity) bool { return n.Name == node })
}

// WithSpares returns a copy of d whose Nodes contain the named spares, and no other spares.
func (d *Deployment) WithSpares(names []string) Deployment {
	out := *d
	out.Nodes = d.Regular(d.Nodes)
	for _, n := range d.Spares {
		if slices.Contains(names, n.Name) {
			out.Nodes = append(out.Nodes, n)
		}
	}
	return out
}

// Regular returns the nodes that are not spares.
func (d *Deployment) Regular(nodes []Identity) []Identity {
	return slices.DeleteFunc(slices.Clone(nodes), func(n Identity) bool { return d.IsSpare(n.Name) })
}

// AllNodes returns the Nodes and all spares, including those that do not run.
func (d *Deployment) AllNodes() []Identity { return append(d.Regular(d.Nodes), d.Spares...) }

// RoomHint says how to get room for a Redis server.
func (d *Deployment) RoomHint() string {
	more := "raise devctl:nodes.worker.max in the spec and run `devctl up`"
	switch cloud := facts.Of(d.Endpoint.Platform); {
	case d.MainsWork():
		more = "give the spec more main nodes and run `devctl up`"
	case cloud.Slots:
		more = "raise devctl:nodes.data.max in the spec and run `devctl up`"
	case cloud.Anonymous:
		more = fmt.Sprintf("run `devctl scale data %d`", len(d.VolumeNodes())+1)
	}
	return "Ask for less memory, or delete a server. To add a node for new members, " + more + "."
}
