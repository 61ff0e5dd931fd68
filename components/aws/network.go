package aws

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
	"devctl/internal/api"
)

const anywhere = "0.0.0.0/0"

// SlotRange is the description of the range that each subnet reserves for slots.
const SlotRange = "Main and data nodes"

// Network creates the VPC, a public subnet in each zone, and the security groups of the roles.
func (c *Cloud) Network(ctx *pulumi.Context, args components.NetworkArgs) (components.Network, error) {
	args = args.WithDefaults()
	c.id, c.current, c.ready = args.ID, nil, nil // the program runs twice with one Cloud: for the preview, and for the update
	if err := c.openProvider(ctx); err != nil {
		return components.Network{}, err
	}
	vpc, err := c.register(ctx, "aws:ec2/vpc:Vpc", "network", pulumi.Map{
		"cidrBlock":          pulumi.String(args.CIDR),
		"enableDnsSupport":   pulumi.Bool(true),
		"enableDnsHostnames": pulumi.Bool(true),
		"tags":               tags(components.NewTags(args.Stack)),
	})
	if err != nil {
		return components.Network{}, err
	}
	c.vpc = vpc.ID()
	table, err := c.routes(ctx, args.Stack)
	if err != nil {
		return components.Network{}, err
	}
	for _, zone := range args.Zones {
		if err := c.subnet(ctx, args.Stack, zone, table); err != nil {
			return components.Network{}, err
		}
	}
	if err := c.firewall(ctx, args); err != nil {
		return components.Network{}, err
	}
	if err := c.privateEC2(ctx, args.Stack, args.Disks); err != nil {
		return components.Network{}, err
	}
	return components.Network{ID: c.vpc.ToStringOutput()}, nil
}

// routes registers the routes to the internet, and to the bucket for machines without a public address.
func (c *Cloud) routes(ctx *pulumi.Context, stack string) (table pulumi.IDOutput, err error) {
	gateway, err := c.register(ctx, "aws:ec2/internetGateway:InternetGateway", "network", pulumi.Map{
		"vpcId": c.vpc,
		"tags":  tags(components.NewTags(stack)),
	},
		// AWS does not detach a gateway from a network with public addresses in use. A new network therefore gets a new
		// gateway.
		pulumi.ReplaceOnChanges([]string{"vpcId"}),
	)
	if err != nil {
		return table, err
	}
	routes, err := c.register(ctx, "aws:ec2/routeTable:RouteTable", "public", pulumi.Map{
		"vpcId": c.vpc,
		"tags":  tags(components.NewTags(stack, "public")),
	})
	if err != nil {
		return table, err
	}
	table = routes.ID()
	c.out, err = c.register(ctx, "aws:ec2/route:Route", "internet", pulumi.Map{
		"routeTableId":         table,
		"destinationCidrBlock": pulumi.String(anywhere),
		"gatewayId":            gateway.ID(),
	})
	if err != nil {
		return table, err
	}
	endpoint, err := c.register(ctx, "aws:ec2/vpcEndpoint:VpcEndpoint", "s3", pulumi.Map{
		"vpcId":           c.vpc,
		"serviceName":     pulumi.String("com.amazonaws." + c.options.Region + ".s3"),
		"vpcEndpointType": pulumi.String("Gateway"),
		"routeTableIds":   pulumi.Array{table},
		"policy":          pulumi.String(endpointPolicy(c.options)),
		"tags":            tags(components.NewTags(stack, "s3")),
	})
	if err != nil {
		return table, err
	}
	c.s3 = endpoint.PrefixListID
	c.ready = append(c.ready, c.out, endpoint)
	return table, nil
}

// subnet registers one zone's part of the network. AWS only assigns addresses from its upper half, because the lower
// half is for slots.
func (c *Cloud) subnet(ctx *pulumi.Context, stack string, zone components.Zone, table pulumi.IDOutput) error {
	subnet, err := c.register(ctx, "aws:ec2/subnet:Subnet", zone.Name, pulumi.Map{
		"vpcId":            c.vpc,
		"availabilityZone": pulumi.String(zone.Name),
		"cidrBlock":        pulumi.String(zone.CIDR),
		"tags":             tags(components.NewTags(stack, zone.Name)),
	})
	if err != nil {
		return err
	}
	c.subnets[zone.Name] = subnet.ID()
	if !zone.Old {
		c.current = append(c.current, subnet.ID())
	}
	route, err := c.register(ctx, "aws:ec2/routeTableAssociation:RouteTableAssociation", zone.Name, pulumi.Map{
		"subnetId":     subnet.ID(),
		"routeTableId": table,
	})
	if err != nil {
		return err
	}
	reservation, err := c.register(ctx, "aws:ec2/subnetCidrReservation:SubnetCidrReservation", zone.Name, pulumi.Map{
		"subnetId":        subnet.ID(),
		"cidrBlock":       pulumi.String(zone.Slots),
		"reservationType": pulumi.String("explicit"),
		"description":     pulumi.String(SlotRange),
	})
	c.ready = append(c.ready, route, reservation)
	return err
}

// firewall registers a security group for each role, with its outgoing and incoming rules.
func (c *Cloud) firewall(ctx *pulumi.Context, args components.NetworkArgs) error {
	for _, role := range api.Roles() {
		name := string(role)
		group, err := c.register(ctx, "aws:ec2/securityGroup:SecurityGroup", name, pulumi.Map{
			"name":        pulumi.String(api.ResourceName(args.Stack, name)),
			"description": pulumi.String("The " + name + " nodes of stack " + args.Stack),
			"vpcId":       c.vpc,
			"tags":        tags(components.NewTags(args.Stack, name).OfRole(role)),
		},
			// The name is free in the new network, and a group cannot be deleted while machines use it. By default, the
			// provider first deletes resources with a fixed name.
			pulumi.DeleteBeforeReplace(false),
		)
		if err != nil {
			return err
		}
		c.groups[role] = group.ID()
	}
	for _, role := range api.Roles() {
		if err := c.outbound(ctx, role, args.CIDR); err != nil {
			return err
		}
	}
	for _, r := range args.Rules {
		in := pulumi.Map{
			"type":     pulumi.String("ingress"),
			"protocol": pulumi.String(protocols[r.Protocol]),
			"fromPort": pulumi.Int(r.First),
			"toPort":   pulumi.Int(r.Last),
		}
		switch r.From {
		case "":
			in["cidrBlocks"] = pulumi.ToStringArray(r.CIDRs)
		case r.Role:
			in["self"] = pulumi.Bool(true)
		default:
			in["sourceSecurityGroupId"] = c.groups[r.From]
		}
		if err := c.rule(ctx, r.Role, r.Name, in); err != nil {
			return err
		}
	}
	return nil
}

// privateEC2 lets workers reach the API of EC2 without a public address. A worker that loses the endpoint's address has
// none for some minutes, but it may have to take the endpoint back. With disks, data nodes use it to attach theirs.
func (c *Cloud) privateEC2(ctx *pulumi.Context, stack string, disks bool) error {
	const name = "ec2"
	group, err := c.register(ctx, "aws:ec2/securityGroup:SecurityGroup", name, pulumi.Map{
		"name":        pulumi.String(api.ResourceName(stack, name)),
		"description": pulumi.String("The API of EC2 for workers of stack " + stack),
		"vpcId":       c.vpc,
		"tags":        tags(components.NewTags(stack, name)),
	}, pulumi.DeleteBeforeReplace(false)) // as for the roles' groups
	if err != nil {
		return err
	}
	allow := func(name string, from api.Role) error {
		rule, err := c.register(ctx, "aws:ec2/securityGroupRule:SecurityGroupRule", name, pulumi.Map{
			"type": pulumi.String("ingress"), "protocol": pulumi.String("tcp"), "fromPort": pulumi.Int(443), "toPort": pulumi.Int(443),
			"securityGroupId": group.ID(), "sourceSecurityGroupId": c.groups[from], "description": c.mark(name),
		})
		c.ready = append(c.ready, rule)
		return err
	}
	if err = allow(name, api.RoleWorker); err == nil && disks {
		err = allow(name+"-from-data", api.RoleData)
	}
	if err != nil {
		return err
	}
	_, err = c.register(ctx, "aws:ec2/vpcEndpoint:VpcEndpoint", name, pulumi.Map{
		"vpcId":             c.vpc,
		"serviceName":       pulumi.String("com.amazonaws." + c.options.Region + ".ec2"),
		"vpcEndpointType":   pulumi.String("Interface"),
		"subnetIds":         c.current,
		"securityGroupIds":  pulumi.Array{group.ID()},
		"privateDnsEnabled": pulumi.Bool(true), // workers use the API's usual name
		"tags":              tags(components.NewTags(stack, name)),
	}, pulumi.DependsOn(c.ready)) // it gets addresses that are not reserved
	return err
}

// outbound registers the outgoing rules of a role. Machines can connect to each other, if the incoming rules of the
// other allow it, and to the bucket.
//
// Workers move the endpoint's address, and the controllers on main nodes change the number of workers. They use other
// AWS services for that, whose addresses are not known in advance. DNS and time servers do not need a rule, because
// security groups do not apply to their addresses.
func (c *Cloud) outbound(ctx *pulumi.Context, role api.Role, cidr string) error {
	err := c.rule(ctx, role, "to-nodes", pulumi.Map{
		"type":       pulumi.String("egress"),
		"protocol":   pulumi.String("-1"), // all protocols
		"fromPort":   pulumi.Int(0),
		"toPort":     pulumi.Int(0),
		"cidrBlocks": pulumi.ToStringArray([]string{cidr}),
	})
	if err != nil {
		return err
	}
	https := pulumi.Map{
		"type": pulumi.String("egress"), "protocol": pulumi.String("tcp"), "fromPort": pulumi.Int(443), "toPort": pulumi.Int(443),
	}
	if role != api.RoleData {
		https["cidrBlocks"] = pulumi.ToStringArray([]string{anywhere})
		return c.rule(ctx, role, "to-https", https)
	}
	https["prefixListIds"] = pulumi.Array{c.s3}
	return c.rule(ctx, role, "to-s3", https)
}

// protocols are the names of protocols in security groups.
var protocols = map[components.Protocol]string{components.TCP: "tcp", components.VRRP: "112"}

func (c *Cloud) rule(ctx *pulumi.Context, role api.Role, name string, inputs pulumi.Map) error {
	inputs["securityGroupId"] = c.groups[role]
	name = string(role) + "-" + name
	inputs["description"] = c.mark(name) // this type has no tags
	rule, err := c.register(ctx, "aws:ec2/securityGroupRule:SecurityGroupRule", name, inputs)
	c.ready = append(c.ready, rule)
	return err
}
