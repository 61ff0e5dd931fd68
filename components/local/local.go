// Package local creates stacks on this machine, with Docker networks and containers. It registers resources of devctl's
// own provider.
package local

import (
	"slices"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/components"
	"devctl/images"
	"devctl/units"
)

// Cloud registers the resources of a local stack.
type Cloud struct{ images *images.Set }

var _ components.Cloud = (*Cloud)(nil)

// New returns a cloud whose machines use the given images.
func New(set *images.Set) *Cloud { return &Cloud{images: set} }

// Boot returns nothing, because local nodes have everything in their image and in the artifacts volume.
func (c *Cloud) Boot() components.Boot { return components.Boot{} }

type network struct {
	pulumi.CustomResourceState
	Name pulumi.StringOutput `pulumi:"name"`
}

// Network creates a Docker network. Zones are only names, because all of them are on this machine.
func (c *Cloud) Network(ctx *pulumi.Context, args components.NetworkArgs) (components.Network, error) {
	var n network
	err := components.Register(ctx, "devctl:local:Network", "network", pulumi.Map{
		"stack": pulumi.String(args.Stack),
		"cidr":  pulumi.String(args.CIDR),
	}, &n)
	if err != nil {
		return components.Network{}, err
	}
	return components.Network{ID: n.Name}, nil
}

type image struct {
	pulumi.CustomResourceState
	NodeImage pulumi.StringOutput `pulumi:"nodeImage"`
	Store     pulumi.StringOutput `pulumi:"store"`
}

// Artifacts builds the images once for all stacks.
func (c *Cloud) Artifacts(ctx *pulumi.Context, _ components.ArtifactsArgs) (components.Artifacts, error) {
	var services pulumi.StringArray
	for _, s := range c.images.Services {
		services = append(services, pulumi.String(s.Ref))
	}

	var i image
	err := components.Register(ctx, "devctl:local:Image", "image", pulumi.Map{
		"nodeImage": pulumi.String(c.images.Node.Ref),
		"services":  services,
		"store":     pulumi.String(c.images.Store),
	}, &i)
	if err != nil {
		return components.Artifacts{}, err
	}
	return components.Artifacts{NodeImage: i.NodeImage, Store: i.Store}, nil
}

type nodeGroup struct{ pulumi.CustomResourceState }

// NodeGroup creates the machines of one role as containers.
func (c *Cloud) NodeGroup(ctx *pulumi.Context, args components.NodeGroupArgs) (components.NodeGroup, error) {
	inputs := pulumi.Map{
		"stack":   pulumi.String(args.Stack),
		"role":    pulumi.String(args.Role),
		"nodes":   slots(args.Nodes),
		"network": args.Network.ID,
		"image":   args.Artifacts.NodeImage,
		"store":   args.Artifacts.Store,
		"config":  pulumi.String(args.Config),
		"secrets": pulumi.ToSecret(args.Secrets),
		"units":   pulumi.ToStringArray(bootUnits(args.Role)),
	}
	if len(args.Spares) > 0 {
		inputs["spares"] = slots(args.Spares)
	}
	if slices.ContainsFunc(args.Nodes, func(n api.Identity) bool { return n.Works }) {
		inputs["works"] = pulumi.Bool(true)
	}

	err := components.Register(ctx, "devctl:local:NodeGroup", string(args.Role), inputs, &nodeGroup{},
		pulumi.DependsOn(args.DependsOn))
	if err != nil {
		return components.NodeGroup{}, err
	}

	var addresses pulumi.StringArray // this machine can reach the network directly
	for _, n := range args.Nodes {
		addresses = append(addresses, pulumi.String(n.Address))
	}
	return components.NodeGroup{Addresses: addresses}, nil
}

func slots(nodes []api.Identity) (out pulumi.MapArray) {
	for _, n := range nodes {
		out = append(out, pulumi.Map{
			"name":    pulumi.String(n.Name),
			"zone":    pulumi.String(n.Zone),
			"address": pulumi.String(n.Address),
		})
	}
	return out
}

// bootUnits returns the units that are active when a machine is ready.
func bootUnits(role api.Role) []string {
	if role == api.RoleMain {
		return []string{units.EtcdName, units.EtcdGateName, units.ControllerName, units.AgentName}
	}
	return []string{units.AgentName}
}

// Endpoint reserves nothing. The address is in the stack's own network, and its machines do not use it.
func (c *Cloud) Endpoint(_ *pulumi.Context, args components.EndpointArgs) (components.Endpoint, error) {
	return components.FixedEndpoint(args.Address), nil
}
