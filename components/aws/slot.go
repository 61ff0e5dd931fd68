package aws

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/autoscaling"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ebs"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/s3"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/components"
)

// slot registers a slot: its network interface with the address, and its group with one machine. It returns the public
// address of a main node.
func (c *Cloud) slot(ctx *pulumi.Context, g *group, node api.Identity) (address pulumi.StringOutput, err error) {
	owned := components.NewTags(g.Stack, node.Name).OfNode(node)
	nic, err := ec2.NewNetworkInterface(ctx, node.Name, &ec2.NetworkInterfaceArgs{
		Description:    pulumi.String(api.ResourceName(g.Stack, node.Name)),
		SubnetId:       c.subnets[node.Zone],
		PrivateIps:     pulumi.ToStringArray([]string{node.Address}),
		SecurityGroups: pulumi.StringArray{c.groups[g.Role]},
		Tags:           c.tags("NetworkInterface", node.Name, owned),
	}, c.child(ctx), components.HoldsData(ctx))
	if err != nil {
		return address, fmt.Errorf("register the network interface of %s: %w", node.Name, err)
	}

	if g.Role == api.RoleMain || g.DiskGiB > 0 && c.publicData {
		if address, err = c.publicAddress(ctx, g, node.Name, owned, nic); err != nil {
			return address, err
		}
	}
	if g.DiskOf(node) > 0 {
		if err := c.volume(ctx, g, node, nic); err != nil {
			return address, err
		}
	}
	return address, c.groupOfOne(ctx, g, node, owned, nic)
}

// publicAddress registers the Elastic IP of a slot's interface.
func (c *Cloud) publicAddress(ctx *pulumi.Context, g *group, name string, owned components.Tags,
	nic *ec2.NetworkInterface) (pulumi.StringOutput, error) {
	ip, err := ec2.NewEip(ctx, name, &ec2.EipArgs{
		Domain: pulumi.String("vpc"),
		Tags:   c.tags("Eip", name, owned),
	}, c.child(ctx))
	if err != nil {
		return pulumi.StringOutput{}, fmt.Errorf("register the public address of %s: %w", name, err)
	}

	// Do not set the interface of the Eip itself. If the interface is replaced, the provider would also send the
	// old machine. AWS then refuses the request, and the node has no public address.
	association, err := ec2.NewEipAssociation(ctx, name, &ec2.EipAssociationArgs{
		AllocationId:       ip.ID(),
		NetworkInterfaceId: nic.ID(),
		AllowReassociation: pulumi.Bool(true),
	}, c.child(ctx), pulumi.DeleteBeforeReplace(true),
		// AWS only assigns a public address if the network has an internet gateway.
		pulumi.DependsOn([]pulumi.Resource{c.out}))
	if err != nil {
		return pulumi.StringOutput{}, fmt.Errorf("register the association of the public address of %s: %w", name, err)
	}
	g.ready = append(g.ready, association)
	return ip.PublicIp, nil
}

// groupOfOne registers the launch template and the autoscaling group of a slot.
func (c *Cloud) groupOfOne(ctx *pulumi.Context, g *group, node api.Identity, owned components.Tags,
	nic *ec2.NetworkInterface) error {
	template, err := c.template(ctx, g, node, owned, ec2.LaunchTemplateNetworkInterfaceArgs{
		DeviceIndex:         pulumi.Int(0),
		NetworkInterfaceId:  nic.ID(),
		DeleteOnTermination: pulumi.String("false"),
	})
	if err != nil {
		return err
	}

	inputs := &autoscaling.GroupArgs{
		Name:            pulumi.String(api.ResourceName(g.Stack, node.Name)),
		MinSize:         pulumi.Int(1),
		MaxSize:         pulumi.Int(1),
		DesiredCapacity: pulumi.Int(1),
		// Set zones, not subnets, because the interface already has a subnet.
		AvailabilityZones:  pulumi.ToStringArray([]string{node.Zone}),
		LaunchTemplate:     template,
		ProtectFromScaleIn: pulumi.Bool(true),
		SuspendedProcesses: pulumi.ToStringArray([]string{rebalance}),
		// The first launch can fail while IAM spreads the new role. AWS retries it.
		IgnoreFailedScalingActivities: pulumi.Bool(true),
	}
	ignored := []string{"ignoreFailedScalingActivities"} // a group of an older devctl needs no update for it

	if slices.Contains(g.Spares, node) { // the controllers set its size, as for the elastic group
		owned[tagSpare] = "true"
		ignored = append(ignored, "desiredCapacity")
		inputs.MinSize = pulumi.Int(0)
		inputs.DesiredCapacity = pulumi.Int(0)
		inputs.WaitForCapacityTimeout = pulumi.String("0")
	}
	inputs.Tags = c.groupTags(node.Name, owned)

	_, err = autoscaling.NewGroup(ctx, node.Name, inputs,
		c.child(ctx), components.HoldsData(ctx), pulumi.DependsOn(g.ready), pulumi.IgnoreChanges(ignored),
		// A new network requires a new interface. AWS does not delete the old one while a machine uses it, and does not
		// stop a group's machine because of a change. Therefore delete the group with its machine first.
		pulumi.ReplaceWith([]pulumi.Resource{nic}), pulumi.DeleteBeforeReplace(true),
		// An interrupted run may have replaced only the interface. The machine is then still in the old zone or network.
		pulumi.ReplaceOnChanges([]string{"availabilityZones"}), pulumi.ReplacementTrigger(pulumi.String(node.Address)),
	)
	if err != nil {
		return fmt.Errorf("register the autoscaling group of %s: %w", node.Name, err)
	}
	return nil
}

// volume registers the disk for a slot's volumes or etcd. Each machine of the slot attaches it itself.
func (c *Cloud) volume(ctx *pulumi.Context, g *group, node api.Identity, nic pulumi.Resource) error {
	name := api.DiskPrefix + node.Name
	volume, err := ebs.NewVolume(ctx, name, &ebs.VolumeArgs{
		AvailabilityZone: pulumi.String(node.Zone),
		Type:             pulumi.String("gp3"),
		Size:             pulumi.Int(g.DiskOf(node)),
		Encrypted:        pulumi.Bool(true),
		Tags:             c.tags("Volume", name, components.NewTags(g.Stack, name).OfNode(node)),
	}, c.child(ctx), components.HoldsData(ctx),
		// The controllers of a new network would not know which volumes it has. An interrupted run may have
		// replaced only the interface.
		pulumi.ReplaceWith([]pulumi.Resource{nic}), pulumi.ReplacementTrigger(pulumi.String(node.Address)),
	)
	if err != nil {
		return fmt.Errorf("register the disk of %s: %w", node.Name, err)
	}
	g.ready = append(g.ready, volume) // AWS only deletes it after its machine

	device := volume.ID().ApplyT(func(id pulumi.ID) string {
		return "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_" + strings.ReplaceAll(string(id), "-", "")
	}).(pulumi.StringOutput)
	if g.EtcdDisk {
		return c.addLayer(ctx, g, components.EtcdDiskConfig(volume.ID(), device))
	}
	g.disks[node.Name] = components.Disk(volume.ID(), device, g.DiskGiB)
	return nil
}

// addLayer uploads the config with which the machine of a slot mounts its disk.
func (c *Cloud) addLayer(ctx *pulumi.Context, g *group, config pulumi.StringOutput) error {
	key := folderConfig + "/" + string(g.Role) + "/disk.ign"
	object, err := c.object(ctx, string(g.Role)+"-disk", &s3.BucketObjectv2Args{
		Key:         pulumi.String(key),
		Content:     config,
		ContentType: pulumi.String("application/json"),
	}, c.guards)
	if err != nil {
		return err
	}

	g.layer = c.url(key)
	g.ready = append(g.ready, object)
	return nil
}
