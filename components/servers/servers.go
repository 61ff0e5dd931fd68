// Package servers creates stacks on machines that already exist. It registers resources of devctl's own provider.
package servers

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/components"
	"devctl/ignition"
)

// GroupType is the type of the resource with all servers.
const GroupType = "devctl:servers:NodeGroup"

// Server is the machine of a node, see stacks.Server.
type Server struct{ SSH, Address, Machine string }

// Options describe the servers of a stack.
type Options struct {
	Server  func(node string) Server // the program calls it when it runs
	Network func() string            // see stacks.Spec.ServerNetwork
	Daemon  components.Daemon
	Images  []string // references
}

// Cloud registers the resources of a stack on servers.
type Cloud struct {
	options Options
	stackID pulumi.StringInput
	network string
	key     pulumi.StringOutput
}

var _ components.Cloud = (*Cloud)(nil)

// New returns the cloud for these servers.
func New(o Options) *Cloud { return &Cloud{options: o} }

// Boot names the daemon by its hash alone, because devctl uploads it.
func (c *Cloud) Boot() components.Boot {
	daemon := ignition.Download{Path: api.Daemon, Mode: 0o755, Source: ignition.Source{SHA256: c.options.Daemon.SHA256}}
	return components.Boot{Platform: api.PlatformServers, Images: api.DepotImages, Downloads: []ignition.Download{daemon}}
}

// Network creates the secret of the private network. The network itself comes with the servers.
func (c *Cloud) Network(ctx *pulumi.Context, args components.NetworkArgs) (components.Network, error) {
	key, err := components.NewPassword(ctx, "wireguard", nil)
	if err != nil {
		return components.Network{}, err
	}

	c.stackID = args.ID
	c.network = c.options.Network()
	c.key = key.Result
	return components.Network{ID: pulumi.String(args.CIDR).ToStringOutput()}, nil
}

// Artifacts registers nothing, because each server gets its own copies.
func (c *Cloud) Artifacts(*pulumi.Context, components.ArtifactsArgs) (components.Artifacts, error) {
	return components.Artifacts{}, nil
}

// NodeGroup installs the main nodes, which are the only ones.
func (c *Cloud) NodeGroup(ctx *pulumi.Context, args components.NodeGroupArgs) (components.NodeGroup, error) {
	var group components.NodeGroup
	var nodes pulumi.Array
	for _, n := range args.Nodes {
		s := c.options.Server(n.Name)
		group.Addresses = append(group.Addresses, pulumi.String(s.Address))
		nodes = append(nodes, pulumi.ToStringMap(map[string]string{
			"name": n.Name, "zone": n.Zone, "address": n.Address, "ssh": s.SSH, "public": s.Address, "machine": s.Machine,
		}))
	}

	var resource struct{ pulumi.CustomResourceState }
	return group, components.Register(ctx, GroupType, string(args.Role), pulumi.Map{
		"stack":   pulumi.String(args.Stack),
		"stackId": c.stackID,
		"nodes":   nodes,
		"config":  pulumi.String(args.Config),
		"secrets": pulumi.ToSecret(args.Secrets),
		"network": pulumi.String(c.network),
		"key":     pulumi.ToSecret(c.key),
		"images":  pulumi.ToStringArray(c.options.Images),
	}, &resource, pulumi.DependsOn(args.DependsOn))
}

// Endpoint reserves nothing.
func (c *Cloud) Endpoint(_ *pulumi.Context, args components.EndpointArgs) (components.Endpoint, error) {
	return components.FixedEndpoint(args.Address), nil
}
