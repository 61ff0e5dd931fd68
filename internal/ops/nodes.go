package ops

import (
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
	"devctl/stacks"
)

// NodeNames returns the names of the nodes in a spec, and those of the workers among the reported ones.
func NodeNames(spec *stacks.Spec, reported ...api.NodeStatus) []string {
	names := lists.Map(spec.AllNodes(), func(id api.Identity) string { return id.Name })
	return append(names, NamesOf(reported, func(n api.NodeStatus) bool { return n.Role == api.RoleWorker })...)
}

// CheckNode refuses a name that is not among the nodes of a stack.
func CheckNode(stack, name string, nodes []string) error {
	if slices.Contains(nodes, name) {
		return nil
	}
	return Inputf("stack %q has no node %q%s (nodes: %s)", stack, name, suggest.Hint(name, nodes), strings.Join(nodes, ", "))
}

// NodeOf returns the node with that name, if it sends heartbeats.
func NodeOf(st api.Status, name string) (api.NodeStatus, bool) {
	return lists.Find(st.Nodes, func(n api.NodeStatus) bool { return n.Name == name })
}

// MarkOutdated marks nodes whose configuration differs from the one in the outputs for their role. If one of the two is
// unknown, it does not mark the node.
func MarkOutdated(st *api.Status, configs map[api.Role]string) {
	for i := range st.Nodes {
		n := &st.Nodes[i]
		n.Outdated = n.Config != "" && configs[n.Role] != "" && n.Config != configs[n.Role]
	}
}

// Outdated returns the names of the marked nodes.
func Outdated(nodes []api.NodeStatus) []string {
	return NamesOf(nodes, func(n api.NodeStatus) bool { return n.Outdated })
}

// OutdatedText says which nodes are outdated.
func OutdatedText(names []string) string {
	nodes := Count(len(names), "node runs", "nodes run")
	return nodes + " an older machine configuration than the stack's: " + strings.Join(names, ", ")
}

// NamesOf returns the names of the nodes that fit.
func NamesOf(nodes []api.NodeStatus, fits func(api.NodeStatus) bool) []string {
	return lists.Map(lists.Filter(nodes, fits), func(n api.NodeStatus) string { return n.Name })
}
