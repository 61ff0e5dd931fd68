package aws

import (
	"errors"
	"fmt"
	"slices"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/autoscaling"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/s3"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/components"
)

// group contains what the machines of a role have in common.
type group struct {
	components.NodeGroupArgs
	role    pulumi.StringOutput // ARN of the IAM role
	profile pulumi.StringOutput // ARN of the instance profile
	ready   []pulumi.Resource   // must exist before the first machine boots
	disks   pulumi.Map          // by node; each slot adds its own
	layer   string              // URL of another config for the machine of one slot, or empty
}

// NodeGroup creates the machines of one role: slots, or an elastic group.
func (c *Cloud) NodeGroup(ctx *pulumi.Context, args components.NodeGroupArgs) (components.NodeGroup, error) {
	if err := c.parts.AddGroup(args); err != nil {
		return components.NodeGroup{}, err
	}
	if args.Endpoint.ID.OutputState == nil {
		return components.NodeGroup{}, errors.New("NodeGroupArgs needs the Endpoint")
	}

	g := &group{NodeGroupArgs: args, ready: slices.Concat(c.ready, args.DependsOn), disks: pulumi.Map{}}
	if err := c.identity(ctx, g); err != nil {
		return components.NodeGroup{}, err
	}

	secrets, err := c.object(ctx, string(args.Role)+"-secrets", &s3.BucketObjectv2Args{
		Key:         pulumi.String(secretsKey(args.Role)),
		Content:     pulumi.ToSecret(args.Secrets).(pulumi.StringOutput),
		ContentType: pulumi.String(components.TypeIgnition),
	}, c.guards)
	if err != nil {
		return components.NodeGroup{}, err
	}
	g.ready = append(g.ready, secrets)

	if args.Elastic != nil {
		return components.NodeGroup{RoleARN: g.role}, c.elastic(ctx, g)
	}

	made := components.NodeGroup{Disks: g.disks, RoleARN: g.role}
	for _, node := range slices.Concat(args.Nodes, args.Spares) {
		own := *g
		own.ready = slices.Clone(g.ready)
		address, err := c.slot(ctx, &own, node)
		if err != nil {
			return components.NodeGroup{}, err
		}
		if args.Role == api.RoleMain {
			made.Addresses = append(made.Addresses, address)
		}
		made.Inside = append(made.Inside, pulumi.String(node.Address))
	}
	return made, nil
}

// secretsKey returns the path of a role's key files. It never changes, so user data contains nothing about them.
func secretsKey(role api.Role) string { return folderConfig + "/" + string(role) + "/secrets.ign" }

// rebalance is the process with which a group ends machines to spread them over its zones. It does not drain them.
const rebalance = "AZRebalance"

// elastic registers a group. After it is created, the program no longer sets its size.
//
// It has no instance refresh, because AWS cannot tell whether a new worker works. devctl replaces outdated ones.
func (c *Cloud) elastic(ctx *pulumi.Context, g *group) error {
	name := string(g.Role)
	owned := components.NewTags(g.Stack, name).OfRole(g.Role)
	nic := ec2.LaunchTemplateNetworkInterfaceArgs{
		DeviceIndex: pulumi.Int(0),
		// A worker needs a public address to ask AWS for the endpoint's address.
		AssociatePublicIpAddress: pulumi.String("true"),
		DeleteOnTermination:      pulumi.String("true"),
		SecurityGroups:           pulumi.StringArray{c.groups[g.Role]},
	}
	template, err := c.template(ctx, g, api.Identity{Stack: g.Stack, Role: g.Role}, owned, nic)
	if err != nil {
		return err
	}

	inputs := &autoscaling.GroupArgs{
		Name:               pulumi.String(api.ResourceName(g.Stack, name)),
		MinSize:            pulumi.Int(g.Elastic.Min),
		MaxSize:            pulumi.Int(g.Elastic.Max + 1), // room for the successor of a worker
		DesiredCapacity:    pulumi.Int(g.Elastic.Min),
		VpcZoneIdentifiers: c.current,
		LaunchTemplate:     template,
		// Otherwise, the provider waits ten minutes for exactly the number in the state. The controllers may have changed
		// it. devctl itself waits until the workers have joined.
		WaitForCapacityTimeout: pulumi.String("0"),
		Tags:                   c.groupTags(name, owned),
	}
	if !c.zoneLeaves { // otherwise AWS must move the workers, or their subnet cannot be deleted
		inputs.SuspendedProcesses = pulumi.ToStringArray([]string{rebalance})
	}

	_, err = autoscaling.NewGroup(ctx, name, inputs,
		c.child(ctx), pulumi.DependsOn(g.ready), pulumi.IgnoreChanges([]string{"desiredCapacity"}),
		// Its machines would keep an old network from being deleted. The trigger is for a run that continues an
		// interrupted one.
		pulumi.ReplaceWith([]pulumi.Resource{c.network}), pulumi.ReplacementTrigger(pulumi.String(c.options.CIDR)),
		pulumi.DeleteBeforeReplace(true))
	if err != nil {
		return fmt.Errorf("register the autoscaling group: %w", err)
	}
	return nil
}
