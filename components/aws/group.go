package aws

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
	"devctl/ignition"
	"devctl/internal/api"
	"devctl/internal/clouds/facts"
)

// group contains what the machines of a role have in common.
type group struct {
	components.NodeGroupArgs
	profile pulumi.StringOutput // ARN of the instance profile
	ready   []pulumi.Resource   // must exist before the first machine boots
	disks   pulumi.Map          // by node; each slot adds its own
}

// NodeGroup creates the machines of one role: slots, or an elastic group.
func (c *Cloud) NodeGroup(ctx *pulumi.Context, args components.NodeGroupArgs) (components.NodeGroup, error) {
	g := &group{NodeGroupArgs: args, ready: slices.Concat(c.ready, args.DependsOn), disks: pulumi.Map{}}
	if err := c.identity(ctx, g); err != nil {
		return components.NodeGroup{}, err
	}
	secrets, err := c.object(ctx, string(args.Role)+"-secrets", pulumi.Map{
		"key":         pulumi.String(secretsKey(args.Role)),
		"content":     pulumi.ToSecret(args.Secrets),
		"contentType": pulumi.String(components.TypeIgnition),
	}, c.guards)
	if err != nil {
		return components.NodeGroup{}, err
	}
	g.ready = append(g.ready, secrets)
	if args.Elastic != nil {
		return components.NodeGroup{}, c.elastic(ctx, g)
	}
	made := components.NodeGroup{Disks: g.disks}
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
	owned := tags(components.NewTags(g.Stack, name).OfRole(g.Role))
	role, err := c.register(ctx, "aws:iam/role:Role", name, pulumi.Map{
		"name":             physical,
		"description":      pulumi.String("The " + name + " nodes of stack " + g.Stack),
		"assumeRolePolicy": pulumi.String(assumePolicy()),
		"tags":             owned,
		// AWS does not delete a role with a policy, and an interrupted run may not have saved the policy.
		"forceDetachPolicies": pulumi.Bool(true),
	})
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
		if g.StartsSpares {
			more = append(more, spareRights(c.options, g.Stack))
		}
		allowed = pulumi.String(rolePolicy(c.options, g.Stack, g.Role, "", more...)).ToStringOutput()
	}
	rights, err := c.register(ctx, "aws:iam/rolePolicy:RolePolicy", name, pulumi.Map{"name": physical, "role": role.Name, "policy": allowed})
	if err != nil {
		return err
	}
	profile, err := c.register(ctx, "aws:iam/instanceProfile:InstanceProfile", name, pulumi.Map{"name": physical, "role": role.Name, "tags": owned})
	if err != nil {
		return err
	}
	g.profile, g.ready = profile.Arn, append(g.ready, rights)
	return nil
}

// slot registers a slot: its network interface with the address, and its group with one machine. It returns the public
// address of a main node.
func (c *Cloud) slot(ctx *pulumi.Context, g *group, node api.Identity) (address pulumi.StringOutput, err error) {
	owned := components.NewTags(g.Stack, node.Name).OfNode(node)
	nic, err := c.register(ctx, "aws:ec2/networkInterface:NetworkInterface", node.Name, pulumi.Map{
		"description":    pulumi.String(api.ResourceName(g.Stack, node.Name)),
		"subnetId":       c.subnets[node.Zone],
		"privateIps":     pulumi.ToStringArray([]string{node.Address}),
		"securityGroups": pulumi.Array{c.groups[g.Role]},
		"tags":           tags(owned),
	})
	if err != nil {
		return address, err
	}
	if g.Role == api.RoleMain {
		ip, err := c.register(ctx, "aws:ec2/eip:Eip", node.Name, pulumi.Map{
			"domain": pulumi.String("vpc"),
			"tags":   tags(owned),
		})
		if err != nil {
			return address, err
		}
		// Do not set the interface of the Eip itself. If the interface is replaced, the provider would also send the
		// old machine. AWS then refuses the request, and the node has no public address.
		association, err := c.register(ctx, "aws:ec2/eipAssociation:EipAssociation", node.Name, pulumi.Map{
			"allocationId":       ip.ID(),
			"networkInterfaceId": nic.ID(),
			"allowReassociation": pulumi.Bool(true),
		}, pulumi.DependsOn([]pulumi.Resource{c.out}), // AWS only assigns a public address if the network has an internet gateway
			pulumi.DeleteBeforeReplace(true))
		if err != nil {
			return address, err
		}
		address = ip.PublicIP
		g.ready = append(g.ready, association)
	}
	if g.DiskGiB > 0 {
		if err := c.volume(ctx, g, node, nic); err != nil {
			return address, err
		}
	}
	template, err := c.template(ctx, g, node, owned, pulumi.Map{
		"deviceIndex":         pulumi.Int(0),
		"networkInterfaceId":  nic.ID(),
		"deleteOnTermination": pulumi.String("false"),
	})
	if err != nil {
		return address, err
	}
	inputs := pulumi.Map{
		"name":            pulumi.String(api.ResourceName(g.Stack, node.Name)),
		"minSize":         pulumi.Int(1),
		"maxSize":         pulumi.Int(1),
		"desiredCapacity": pulumi.Int(1),
		// Set zones, not subnets, because the interface already has a subnet.
		"availabilityZones":  pulumi.ToStringArray([]string{node.Zone}),
		"launchTemplate":     template,
		"protectFromScaleIn": pulumi.Bool(true),
		"suspendedProcesses": pulumi.ToStringArray([]string{"AZRebalance"}),
		"tags":               groupTags(owned),
	}
	var ignored []string
	if slices.Contains(g.Spares, node) { // the controllers set its size, as for the elastic group
		owned[tagSpare], ignored = "true", []string{"desiredCapacity"}
		maps.Copy(inputs, pulumi.Map{
			"minSize": pulumi.Int(0), "desiredCapacity": pulumi.Int(0), "waitForCapacityTimeout": pulumi.String("0"), "tags": groupTags(owned),
		})
	}
	_, err = c.register(ctx, "aws:autoscaling/group:Group", node.Name, inputs, pulumi.DependsOn(g.ready), pulumi.IgnoreChanges(ignored),
		// A new network requires a new interface. AWS does not delete the old one while a machine uses it, and does not
		// stop a group's machine because of a change. Therefore delete the group with its machine first.
		pulumi.ReplaceWith([]pulumi.Resource{nic}), pulumi.DeleteBeforeReplace(true),
		// An interrupted run may have replaced only the interface. The machine is then still in the old zone or network.
		pulumi.ReplaceOnChanges([]string{"availabilityZones"}), pulumi.ReplacementTrigger(pulumi.String(node.Address)),
	)
	return address, err
}

// volume registers the disk for a slot's volumes. Each machine of the slot attaches it itself.
func (c *Cloud) volume(ctx *pulumi.Context, g *group, node api.Identity, nic pulumi.Resource) error {
	name := api.DiskPrefix + node.Name
	volume, err := c.register(ctx, "aws:ebs/volume:Volume", name, pulumi.Map{
		"availabilityZone": pulumi.String(node.Zone),
		"type":             pulumi.String("gp3"),
		"size":             pulumi.Int(g.DiskGiB),
		"encrypted":        pulumi.Bool(true),
		"tags":             tags(components.NewTags(g.Stack, name).OfNode(node)),
	}, pulumi.ReplaceWith([]pulumi.Resource{nic})) // the controllers of a new network would not know which volumes it has
	if err != nil {
		return err
	}
	device := volume.ID().ApplyT(func(id pulumi.ID) string {
		return "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_" + strings.ReplaceAll(string(id), "-", "")
	}).(pulumi.StringOutput)
	g.disks[node.Name] = components.Disk(volume.ID(), device, g.DiskGiB)
	g.ready = append(g.ready, volume) // AWS only deletes it after its machine
	return nil
}

// elastic registers a group. After it is created, the program no longer sets its size.
func (c *Cloud) elastic(ctx *pulumi.Context, g *group) error {
	name := string(g.Role)
	owned := components.NewTags(g.Stack, name).OfRole(g.Role)
	template, err := c.template(ctx, g, api.Identity{Stack: g.Stack, Role: g.Role}, owned, pulumi.Map{
		"deviceIndex": pulumi.Int(0),
		// A worker needs a public address to ask AWS for the endpoint's address.
		"associatePublicIpAddress": pulumi.String("true"),
		"deleteOnTermination":      pulumi.String("true"),
		"securityGroups":           pulumi.Array{c.groups[g.Role]},
	})
	if err != nil {
		return err
	}
	_, err = c.register(ctx, "aws:autoscaling/group:Group", name, pulumi.Map{
		"name":               pulumi.String(api.ResourceName(g.Stack, name)),
		"minSize":            pulumi.Int(g.Elastic.Min),
		"maxSize":            pulumi.Int(g.Elastic.Max),
		"desiredCapacity":    pulumi.Int(g.Elastic.Min),
		"vpcZoneIdentifiers": c.current,
		"launchTemplate":     template,
		// Otherwise, the provider waits ten minutes for exactly the number in the state. The controllers may have changed
		// it. devctl itself waits until the workers have joined.
		"waitForCapacityTimeout": pulumi.String("0"),
		// A change of the template replaces the workers. Each is only removed after its replacement has started.
		"instanceRefresh": pulumi.Map{
			"strategy": pulumi.String("Rolling"),
			"preferences": pulumi.Map{
				"minHealthyPercentage": pulumi.Int(100),
				"maxHealthyPercentage": pulumi.Int(110),
				"instanceWarmup":       pulumi.String(strconv.Itoa(warmup)),
			},
		},
		"tags": groupTags(owned),
	}, pulumi.DependsOn(g.ready), pulumi.IgnoreChanges([]string{"desiredCapacity"}))
	return err
}

// warmup is how many seconds a worker needs from its launch until it serves. AWS cannot find this out itself.
const warmup = 120

// template registers the launch template of machines. Each change creates a new version. The returned value names the
// version, because AWS does not start a refresh if the version is "latest".
func (c *Cloud) template(ctx *pulumi.Context, g *group, id api.Identity, owned components.Tags,
	nic pulumi.Map) (pulumi.Map, error) {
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
	var made pulumi.Array
	for _, kind := range []string{"instance", "network-interface", "volume"} {
		if kind == "network-interface" && g.Elastic == nil {
			continue // the interface of a slot has its own tags and is kept when a machine is replaced
		}
		made = append(made, pulumi.Map{"resourceType": pulumi.String(kind), "tags": tags(owned)})
	}
	template, err := c.register(ctx, "aws:ec2/launchTemplate:LaunchTemplate", name, pulumi.Map{
		"name":                 pulumi.String(api.ResourceName(g.Stack, name)),
		"updateDefaultVersion": pulumi.Bool(true),
		"imageId":              g.Artifacts.NodeImage,
		"instanceType":         pulumi.String(g.MachineType),
		"iamInstanceProfile":   pulumi.Map{"arn": g.profile},
		"userData":             pulumi.String(base64.StdEncoding.EncodeToString(data)),
		"blockDeviceMappings":  pulumi.Array{disk(size)},
		"networkInterfaces":    pulumi.Array{nic},
		// With one hop, a program in a container with its own network cannot get the machine's credentials.
		"metadataOptions": pulumi.Map{
			"httpEndpoint":            pulumi.String("enabled"),
			"httpTokens":              pulumi.String("required"),
			"httpPutResponseHopLimit": pulumi.Int(1),
		},
		"tagSpecifications": made,
		"tags":              tags(owned),
	})
	if err != nil {
		return nil, err
	}
	return pulumi.Map{"id": template.ID(), "version": template.LatestVersion.ApplyT(strconv.Itoa)}, nil
}

// userData returns the user data of a machine. If it is too large even when compressed, the config goes to the bucket,
// and the user data only contains a pointer.
func (c *Cloud) userData(ctx *pulumi.Context, g *group, id api.Identity, name string) ([]byte, error) {
	config, err := ignition.CloudMachine([]byte(g.Config), ignition.Source{URL: c.url(secretsKey(g.Role))}, id)
	if err != nil {
		return nil, err
	}
	digest := sha256.Sum256(config)
	sum := hex.EncodeToString(digest[:])
	key := fmt.Sprintf("%s/%s/%s-%s.ign", folderConfig, g.Role, name, sum[:components.HashLength])
	data, err := ignition.UserData(config, facts.Of(facts.AWS).UserData, ignition.Source{URL: c.url(key), SHA256: sum})
	if err != nil || data.Form != ignition.Pointer {
		return data.Data, err
	}
	object, err := c.object(ctx, name+"-config", pulumi.Map{
		"key":         pulumi.String(key),
		"content":     pulumi.String(config),
		"contentType": pulumi.String(components.TypeIgnition),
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
func disk(gib int) pulumi.Map {
	return pulumi.Map{
		"deviceName": pulumi.String(rootDevice),
		"ebs": pulumi.Map{
			"volumeType":          pulumi.String("gp3"),
			"volumeSize":          pulumi.Int(gib),
			"encrypted":           pulumi.String("true"),
			"deleteOnTermination": pulumi.String("true"),
		},
	}
}

// groupTags returns the tags of a group. Its machines get their tags from the template.
func groupTags(owned components.Tags) pulumi.Array {
	var list pulumi.Array
	for _, key := range sortedKeys(owned) {
		list = append(list, pulumi.Map{
			"key": pulumi.String(key), "value": pulumi.String(owned[key]), "propagateAtLaunch": pulumi.Bool(false),
		})
	}
	return list
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
