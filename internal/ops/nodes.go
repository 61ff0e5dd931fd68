package ops

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/components"
	"devctl/internal/api"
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
	nodes := "1 node runs"
	if len(names) > 1 {
		nodes = fmt.Sprintf("%d nodes run", len(names))
	}
	return nodes + " an older machine configuration than the stack's: " + strings.Join(names, ", ")
}

func namesOf(nodes []api.NodeStatus, fits func(api.NodeStatus) bool) []string {
	var names []string
	for _, n := range nodes {
		if fits(n) {
			names = append(names, n.Name)
		}
	}
	return names
}

// CompleteSpec adds what only the state of a cloud stack knows: the authorities that it trusts, and where its zones and nodes are.
// These stay there, except the allowed nodes. Only AWS has zones, see stacks.Spec.Keep.
func CompleteSpec(ctx context.Context, open func() (*engine.Stack, error), spec *stacks.Spec, allowed []string) error {
	if spec.Provider == stacks.ProviderLocal {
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
	ranges, addresses := map[string]string{}, map[string]string{}
	for _, r := range basis.Resources {
		switch {
		case r.Replaced:
		case r.Type == components.AuthorityType:
			if text, _ := r.Properties["caCert"].Value.(string); pki.Bundle(text).Rotated() {
				spec.Authority.Trusted = pki.Bundle(text).Fingerprint()
			}
		case r.Type == "aws:ec2/subnet:Subnet":
			ranges[r.Name], _ = r.Properties["cidrBlock"].Value.(string)
		case r.Type == "aws:ec2/networkInterface:NetworkInterface":
			if own, _ := r.Properties["privateIps"].Value.([]any); len(own) == 1 {
				addresses[r.Name], _ = own[0].(string)
			}
		}
	}
	if spec.Provider == stacks.ProviderAWS {
		spec.Keep(ranges, addresses, allowed)
	}
	return nil
}

// Displaced returns the names of the nodes that CompleteSpec keeps in zones that the spec no longer lists.
func Displaced(spec *stacks.Spec, nodes []api.NodeStatus) []string {
	return namesOf(nodes, func(n api.NodeStatus) bool {
		return spec.Provider == stacks.ProviderAWS && n.Role != api.RoleWorker && !slices.Contains(spec.Network.Zones, n.Zone)
	})
}
