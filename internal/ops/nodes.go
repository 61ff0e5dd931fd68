package ops

import (
	"context"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/pki"
	"devctl/stacks"
)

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
	return namesOf(nodes, func(n api.NodeStatus) bool { return n.Outdated })
}

// OutdatedText says which nodes are outdated.
func OutdatedText(names []string) string {
	nodes := Count(len(names), "node runs", "nodes run")
	return nodes + " an older machine configuration than the stack's: " + strings.Join(names, ", ")
}

// namesOf returns the names of the nodes that fit.
func namesOf(nodes []api.NodeStatus, fits func(api.NodeStatus) bool) []string {
	var names []string
	for _, n := range nodes {
		if fits(n) {
			names = append(names, n.Name)
		}
	}
	return names
}

// CompleteSpec adds what only the state of a cloud stack knows: the authorities that it trusts, the disk of etcd, and
// where its zones and nodes are. These stay there, except the allowed nodes. See stacks.Spec.Keep.
func CompleteSpec(ctx context.Context, open func() (*engine.Stack, error), spec *stacks.Spec, allowed []string) error {
	if clouds.Driver(spec.Provider).SpecSuffices {
		return nil
	}
	stack, err := open()
	if err != nil {
		return err
	}
	basis, err := stack.Basis(ctx, "")
	if err != nil {
		return err
	}
	var current []driver.Resource
	for _, r := range basis.Resources {
		switch {
		case r.Replaced:
		case r.Type == components.AuthorityType:
			if text, _ := r.Properties["caCert"].Value.(string); pki.Bundle(text).Rotated() {
				spec.Authority.Trusted = pki.Bundle(text).Fingerprint()
			}
		case r.Name == etcdDisk:
			spec.KeepEtcdDisk = true
		default:
			current = append(current, resourceOf(r))
		}
	}
	if places := clouds.Driver(spec.Provider).Places; places != nil {
		ranges, addresses := places(current)
		spec.Keep(ranges, addresses, allowed)
	}
	return nil
}

// Displaced returns the names of the nodes that CompleteSpec keeps in zones that the spec no longer lists.
func Displaced(spec *stacks.Spec, nodes []api.NodeStatus) []string {
	return namesOf(nodes, func(n api.NodeStatus) bool {
		return facts.Of(spec.Provider).Zones && n.Role != api.RoleWorker && !slices.Contains(spec.Network.Zones, n.Zone)
	})
}
