package stacks

import (
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
)

// networkArgs describes the network of the stack with this ID.
func (s *Spec) networkArgs(id pulumi.StringOutput) components.NetworkArgs {
	return components.NetworkArgs{
		Stack: s.Stack, ID: id, CIDR: s.Network.CIDR, Zones: s.zones(), Rules: s.Firewall(),
		Disks: s.Nodes.Data.Disk > 0, Egress: s.destinations(), MainEgress: s.mainEgress(),
		EtcdDisk: s.HasEtcdDisk(), NoFailover: s.Nodes.Main.Count == 1 && s.Nodes.Worker.Min == 1,
		PublicData: s.publicData(), ZoneLeaves: s.zoneLeaves(),
	}
}

// CheckNetwork returns why a cloud would refuse the stack's network, for example because of too many firewall rules.
// It runs that part of the program without an engine. Call Publish first.
func (s *Spec) CheckNetwork(cloud components.Cloud) (refusal error) {
	_ = pulumi.RunErr(func(ctx *pulumi.Context) error { // other errors are from the missing outputs
		_, refusal = components.NewNetwork(ctx, "network", cloud, s.networkArgs(pulumi.String("id").ToStringOutput()))
		return nil
	}, pulumi.WithMocks("check", s.Stack, noEngine{}), func(run *pulumi.RunInfo) { run.DryRun = true })
	return refusal
}

// noEngine accepts all resources, and creates none.
type noEngine struct{}

func (noEngine) NewResource(args pulumi.MockResourceArgs) (string, resource.PropertyMap, error) {
	return "", args.Inputs, nil
}

func (noEngine) Call(pulumi.MockCallArgs) (resource.PropertyMap, error) {
	return resource.PropertyMap{}, nil
}
