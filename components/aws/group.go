package aws

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/autoscaling"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ebs"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/iam"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/s3"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/ignition"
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

// identity registers the IAM role and the permissions of a role's machines.
func (c *Cloud) identity(ctx *pulumi.Context, g *group) error {
	name := string(g.Role)
	physical := pulumi.String(api.ResourceName(g.Stack, name))
	owned := components.NewTags(g.Stack, name).OfRole(g.Role)
	role, err := iam.NewRole(ctx, name, &iam.RoleArgs{
		Name:             physical,
		Description:      pulumi.String("The " + name + " nodes of stack " + g.Stack),
		AssumeRolePolicy: pulumi.String(assumePolicy()),
		Tags:             c.tags(name, owned),
		// AWS does not delete a role with a policy, and an interrupted run may not have saved the policy.
		ForceDetachPolicies: pulumi.Bool(true),
	}, c.child(ctx))
	if err != nil {
		return err
	}
	allowed := g.Endpoint.ID.ApplyT(func(allocation string) string {
		return rolePolicy(c.options, g.Stack, g.Role, allocation)
	}).(pulumi.StringOutput)
	if g.Role != api.RoleWorker {
		var more []statement
		if g.DiskGiB > 0 {
			more = diskRights(c.options, g.Stack)
		}
		if g.EtcdDisk {
			more = append(more, attachRights(c.options, g.Stack, g.Role))
		}
		if g.StartsSpares {
			more = append(more, spareRights(c.options, g.Stack))
		}
		allowed = pulumi.String(rolePolicy(c.options, g.Stack, g.Role, "", more...)).ToStringOutput()
	}
	rights, err := iam.NewRolePolicy(ctx, name, &iam.RolePolicyArgs{Name: physical, Role: role.Name, Policy: allowed}, c.child(ctx))
	if err != nil {
		return err
	}
	profile, err := iam.NewInstanceProfile(ctx, name, &iam.InstanceProfileArgs{
		Name: physical, Role: role.Name, Tags: c.tags(name, owned),
	}, c.child(ctx))
	if err != nil {
		return err
	}
	g.role = role.Arn
	g.profile = profile.Arn
	g.ready = append(g.ready, rights)
	return nil
}

// slot registers a slot: its network interface with the address, and its group with one machine. It returns the public
// address of a main node.
func (c *Cloud) slot(ctx *pulumi.Context, g *group, node api.Identity) (address pulumi.StringOutput, err error) {
	owned := components.NewTags(g.Stack, node.Name).OfNode(node)
	nic, err := ec2.NewNetworkInterface(ctx, node.Name, &ec2.NetworkInterfaceArgs{
		Description:    pulumi.String(api.ResourceName(g.Stack, node.Name)),
		SubnetId:       c.subnets[node.Zone],
		PrivateIps:     pulumi.ToStringArray([]string{node.Address}),
		SecurityGroups: pulumi.StringArray{c.groups[g.Role]},
		Tags:           c.tags(node.Name, owned),
	}, c.child(ctx), components.HoldsData(ctx))
	if err != nil {
		return address, err
	}
	if g.Role == api.RoleMain || g.DiskGiB > 0 && c.egress {
		ip, err := ec2.NewEip(ctx, node.Name, &ec2.EipArgs{
			Domain: pulumi.String("vpc"),
			Tags:   c.tags(node.Name, owned),
		}, c.child(ctx))
		if err != nil {
			return address, err
		}
		// Do not set the interface of the Eip itself. If the interface is replaced, the provider would also send the
		// old machine. AWS then refuses the request, and the node has no public address.
		association, err := ec2.NewEipAssociation(ctx, node.Name, &ec2.EipAssociationArgs{
			AllocationId:       ip.ID(),
			NetworkInterfaceId: nic.ID(),
			AllowReassociation: pulumi.Bool(true),
		}, c.child(ctx), pulumi.DependsOn([]pulumi.Resource{c.out}), // AWS only assigns a public address if the network has an internet gateway
			pulumi.DeleteBeforeReplace(true))
		if err != nil {
			return address, err
		}
		address = ip.PublicIp
		g.ready = append(g.ready, association)
	}
	if g.DiskOf(node) > 0 {
		if err := c.volume(ctx, g, node, nic); err != nil {
			return address, err
		}
	}
	template, err := c.template(ctx, g, node, owned, ec2.LaunchTemplateNetworkInterfaceArgs{
		DeviceIndex:         pulumi.Int(0),
		NetworkInterfaceId:  nic.ID(),
		DeleteOnTermination: pulumi.String("false"),
	})
	if err != nil {
		return address, err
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
		SuspendedProcesses: pulumi.ToStringArray([]string{"AZRebalance"}),
		// The first launch can fail while IAM spreads the new role. AWS retries it.
		IgnoreFailedScalingActivities: pulumi.Bool(true),
	}
	ignored := []string{"ignoreFailedScalingActivities"} // a group of an older devctl needs no update for it
	if slices.Contains(g.Spares, node) {                 // the controllers set its size, as for the elastic group
		owned[tagSpare], ignored = "true", append(ignored, "desiredCapacity")
		inputs.MinSize, inputs.DesiredCapacity, inputs.WaitForCapacityTimeout = pulumi.Int(0), pulumi.Int(0), pulumi.String("0")
	}
	inputs.Tags = c.groupTags(node.Name, owned)
	_, err = autoscaling.NewGroup(ctx, node.Name, inputs, c.child(ctx), pulumi.DependsOn(g.ready), pulumi.IgnoreChanges(ignored),
		components.HoldsData(ctx),
		// A new network requires a new interface. AWS does not delete the old one while a machine uses it, and does not
		// stop a group's machine because of a change. Therefore delete the group with its machine first.
		pulumi.ReplaceWith([]pulumi.Resource{nic}), pulumi.DeleteBeforeReplace(true),
		// An interrupted run may have replaced only the interface. The machine is then still in the old zone or network.
		pulumi.ReplaceOnChanges([]string{"availabilityZones"}), pulumi.ReplacementTrigger(pulumi.String(node.Address)),
	)
	return address, err
}

// volume registers the disk for a slot's volumes or etcd. Each machine of the slot attaches it itself.
func (c *Cloud) volume(ctx *pulumi.Context, g *group, node api.Identity, nic pulumi.Resource) error {
	name := api.DiskPrefix + node.Name
	volume, err := ebs.NewVolume(ctx, name, &ebs.VolumeArgs{
		AvailabilityZone: pulumi.String(node.Zone),
		Type:             pulumi.String("gp3"),
		Size:             pulumi.Int(g.DiskOf(node)),
		Encrypted:        pulumi.Bool(true),
		Tags:             c.tags(name, components.NewTags(g.Stack, name).OfNode(node)),
	}, c.child(ctx), components.HoldsData(ctx),
		// The controllers of a new network would not know which volumes it has. An interrupted run may have replaced only the interface.
		pulumi.ReplaceWith([]pulumi.Resource{nic}), pulumi.ReplacementTrigger(pulumi.String(node.Address)),
	)
	if err != nil {
		return err
	}
	device := volume.ID().ApplyT(func(id pulumi.ID) string {
		return "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_" + strings.ReplaceAll(string(id), "-", "")
	}).(pulumi.StringOutput)
	g.ready = append(g.ready, volume) // AWS only deletes it after its machine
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
	g.layer, g.ready = c.url(key), append(g.ready, object)
	return err
}

// elastic registers a group. After it is created, the program no longer sets its size.
//
// It has no instance refresh, because AWS cannot tell whether a new worker works. devctl replaces outdated ones.
func (c *Cloud) elastic(ctx *pulumi.Context, g *group) error {
	name := string(g.Role)
	owned := components.NewTags(g.Stack, name).OfRole(g.Role)
	template, err := c.template(ctx, g, api.Identity{Stack: g.Stack, Role: g.Role}, owned, ec2.LaunchTemplateNetworkInterfaceArgs{
		DeviceIndex: pulumi.Int(0),
		// A worker needs a public address to ask AWS for the endpoint's address.
		AssociatePublicIpAddress: pulumi.String("true"),
		DeleteOnTermination:      pulumi.String("true"),
		SecurityGroups:           pulumi.StringArray{c.groups[g.Role]},
	})
	if err != nil {
		return err
	}
	_, err = autoscaling.NewGroup(ctx, name, &autoscaling.GroupArgs{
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
	}, c.child(ctx), pulumi.DependsOn(g.ready), pulumi.IgnoreChanges([]string{"desiredCapacity"}),
		// Its machines would keep an old network from being deleted. The trigger is for a run that continues an interrupted one.
		pulumi.ReplaceWith([]pulumi.Resource{c.network}), pulumi.ReplacementTrigger(pulumi.String(c.options.CIDR)), pulumi.DeleteBeforeReplace(true))
	return err
}

// template registers the launch template of machines. Each change creates a new version. The returned value names the
// version, so that devctl can compare it with those of the machines.
func (c *Cloud) template(ctx *pulumi.Context, g *group, id api.Identity, owned components.Tags,
	nic ec2.LaunchTemplateNetworkInterfaceArgs) (*autoscaling.GroupLaunchTemplateArgs, error) {
	name := id.Name
	if name == "" {
		name = string(id.Role)
	}
	data, err := c.userData(ctx, g, id, name)
	if err != nil {
		return nil, err
	}
	size := c.options.RootGiB
	if g.Role == api.RoleData {
		size = c.options.DataGiB
	}
	var made ec2.LaunchTemplateTagSpecificationArray
	for _, kind := range []string{"instance", "network-interface", "volume"} {
		if kind == "network-interface" && g.Elastic == nil {
			continue // the interface of a slot has its own tags and is kept when a machine is replaced
		}
		made = append(made, ec2.LaunchTemplateTagSpecificationArgs{ResourceType: pulumi.String(kind), Tags: pulumi.ToStringMap(owned)})
	}
	template, err := ec2.NewLaunchTemplate(ctx, name, &ec2.LaunchTemplateArgs{
		Name:                 pulumi.String(api.ResourceName(g.Stack, name)),
		UpdateDefaultVersion: pulumi.Bool(true),
		ImageId:              g.Artifacts.NodeImage,
		InstanceType:         pulumi.String(g.MachineType),
		IamInstanceProfile:   ec2.LaunchTemplateIamInstanceProfileArgs{Arn: g.profile},
		UserData:             pulumi.String(base64.StdEncoding.EncodeToString(data)),
		BlockDeviceMappings:  ec2.LaunchTemplateBlockDeviceMappingArray{disk(size)},
		NetworkInterfaces:    ec2.LaunchTemplateNetworkInterfaceArray{nic},
		// With one hop, a program in a container with its own network cannot get the machine's credentials.
		MetadataOptions: ec2.LaunchTemplateMetadataOptionsArgs{
			HttpEndpoint:            pulumi.String("enabled"),
			HttpTokens:              pulumi.String("required"),
			HttpPutResponseHopLimit: pulumi.Int(1),
		},
		TagSpecifications: made,
		Tags:              c.tags(name, owned),
	}, c.child(ctx))
	if err != nil {
		return nil, err
	}
	return &autoscaling.GroupLaunchTemplateArgs{Id: template.ID(), Version: pulumi.Sprintf("%d", template.LatestVersion)}, nil
}

// userData returns the user data of a machine. If it is too large even when compressed, the config goes to the bucket,
// and the user data only contains a pointer.
func (c *Cloud) userData(ctx *pulumi.Context, g *group, id api.Identity, name string) ([]byte, error) {
	config, err := ignition.CloudMachine([]byte(g.Config), ignition.Source{URL: c.url(secretsKey(g.Role))}, id)
	if err != nil {
		return nil, err
	}
	if config, err = ignition.WithLayer(config, g.layer); err != nil {
		return nil, err
	}
	digest := sha256.Sum256(config)
	sum := hex.EncodeToString(digest[:])
	key := fmt.Sprintf("%s/%s/%s-%s.ign", folderConfig, g.Role, name, sum[:components.HashLength])
	data, err := ignition.UserData(config, facts.Of(facts.AWS).UserData, ignition.Source{URL: c.url(key), SHA256: sum})
	if err != nil || data.Form != ignition.Pointer {
		return data.Data, err
	}
	object, err := c.object(ctx, name+"-config", &s3.BucketObjectv2Args{
		Key:         pulumi.String(key),
		Content:     pulumi.String(config),
		ContentType: pulumi.String(components.TypeIgnition),
	}, c.guards)
	if err != nil {
		return nil, err
	}
	g.ready = append(g.ready, object)
	return data.Data, nil
}

// rootDevice is the name of the disk in the Fedora CoreOS image.
const rootDevice = "/dev/xvda"

// disk returns the root disk of a machine. It is deleted with the machine. Redis has no separate disk:
//   - A disk that is kept would contain older data than the other members of the shard. A new machine copies their data
//     anyway.
//   - A disk that is deleted with the machine would be hard to find, because the names of disks are not known in
//     advance.
func disk(gib int) ec2.LaunchTemplateBlockDeviceMappingArgs {
	return ec2.LaunchTemplateBlockDeviceMappingArgs{
		DeviceName: pulumi.String(rootDevice),
		Ebs: ec2.LaunchTemplateBlockDeviceMappingEbsArgs{
			VolumeType:          pulumi.String("gp3"),
			VolumeSize:          pulumi.Int(gib),
			Encrypted:           pulumi.String("true"),
			DeleteOnTermination: pulumi.String("true"),
		},
	}
}

// groupTags returns the tags of a group. Its machines get their tags from the template.
func (c *Cloud) groupTags(name string, owned components.Tags) autoscaling.GroupTagArray {
	all := c.tags(name, owned)
	var list autoscaling.GroupTagArray
	for _, key := range append(slices.Sorted(maps.Keys(owned)), components.TagMade) {
		list = append(list, autoscaling.GroupTagArgs{Key: pulumi.String(key), Value: all[key], PropagateAtLaunch: pulumi.Bool(false)})
	}
	return list
}
