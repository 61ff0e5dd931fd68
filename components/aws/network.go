package aws

import (
	"fmt"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
)

const anywhere = "0.0.0.0/0"

// SlotRange is the description of the range that each subnet reserves for slots.
const SlotRange = facts.SlotRange

// Network creates the VPC, a public subnet in each zone, and the security groups of the roles.
func (c *Cloud) Network(ctx *pulumi.Context, args components.NetworkArgs) (components.Network, error) {
	c.parts.AddNetwork()

	// The program runs twice with one Cloud: for the preview, and for the update.
	c.current = nil
	c.ready = nil
	c.id = args.ID
	c.egress = len(args.Egress) > 0
	c.publicData = args.PublicData
	c.zoneLeaves = args.ZoneLeaves

	if err := c.checkRules(args); err != nil {
		return components.Network{}, err
	}
	if err := c.openProvider(ctx); err != nil {
		return components.Network{}, err
	}

	vpc, err := ec2.NewVpc(ctx, "network", &ec2.VpcArgs{
		CidrBlock:          pulumi.String(args.CIDR),
		EnableDnsSupport:   pulumi.Bool(true),
		EnableDnsHostnames: pulumi.Bool(true),
		Tags:               c.tags("Vpc", "network", components.NewTags(args.Stack)),
	}, c.child(ctx), components.HoldsData(ctx))
	if err != nil {
		return components.Network{}, fmt.Errorf("register the VPC: %w", err)
	}
	c.network = vpc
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
	if err := c.privateEC2(ctx, args); err != nil {
		return components.Network{}, err
	}

	groups := pulumi.StringMap{}
	for role, id := range c.groups {
		groups[string(role)] = id
	}
	return components.Network{
		ID:               c.vpc.ToStringOutput(),
		SubnetIDs:        c.current,
		RouteTableIDs:    pulumi.StringArray{table},
		SecurityGroupIDs: groups,
	}, nil
}

// routes registers the routes to the internet, and to the bucket for machines without a public address.
func (c *Cloud) routes(ctx *pulumi.Context, stack string) (table pulumi.IDOutput, err error) {
	gateway, err := ec2.NewInternetGateway(ctx, "network", &ec2.InternetGatewayArgs{
		VpcId: c.vpc,
		Tags:  c.tags("InternetGateway", "network", components.NewTags(stack)),
	}, c.child(ctx),
		// AWS does not detach a gateway from a network with public addresses in use. A new network therefore gets a new
		// gateway.
		pulumi.ReplaceOnChanges([]string{"vpcId"}),
	)
	if err != nil {
		return table, fmt.Errorf("register the internet gateway: %w", err)
	}

	routes, err := ec2.NewRouteTable(ctx, "public", &ec2.RouteTableArgs{
		VpcId: c.vpc,
		Tags:  c.tags("RouteTable", "public", components.NewTags(stack, "public")),
	}, c.child(ctx))
	if err != nil {
		return table, fmt.Errorf("register the route table: %w", err)
	}
	table = routes.ID()

	c.out, err = ec2.NewRoute(ctx, "internet", &ec2.RouteArgs{
		RouteTableId:         table,
		DestinationCidrBlock: pulumi.String(anywhere),
		GatewayId:            gateway.ID(),
	}, c.child(ctx))
	if err != nil {
		return table, fmt.Errorf("register the route to the internet: %w", err)
	}
	c.ready = append(c.ready, c.out)

	return table, c.privateS3(ctx, stack, table)
}

// privateS3 registers the VPC's endpoint for S3, which adds its own route to a table.
func (c *Cloud) privateS3(ctx *pulumi.Context, stack string, table pulumi.IDOutput) error {
	buckets := endpointPolicy(c.options)
	if c.egress {
		buckets = allBuckets()
	}

	endpoint, err := ec2.NewVpcEndpoint(ctx, "s3", &ec2.VpcEndpointArgs{
		VpcId:           c.vpc,
		ServiceName:     pulumi.String("com.amazonaws." + c.options.Region + ".s3"),
		VpcEndpointType: pulumi.String("Gateway"),
		RouteTableIds:   pulumi.StringArray{table},
		Policy:          pulumi.String(buckets),
		Tags:            c.tags("VpcEndpoint", "s3", components.NewTags(stack, "s3")),
	}, c.child(ctx))
	if err != nil {
		return fmt.Errorf("register the VPC endpoint for S3: %w", err)
	}

	c.s3 = endpoint.PrefixListId
	c.ready = append(c.ready, endpoint)
	return nil
}

// subnet registers one zone's part of the network. AWS only assigns addresses from its upper half, because the lower
// half is for slots.
func (c *Cloud) subnet(ctx *pulumi.Context, stack string, zone components.Zone, table pulumi.IDOutput) error {
	subnet, err := ec2.NewSubnet(ctx, zone.Name, &ec2.SubnetArgs{
		VpcId:            c.vpc,
		AvailabilityZone: pulumi.String(zone.Name),
		CidrBlock:        pulumi.String(zone.CIDR),
		Tags:             c.tags("Subnet", zone.Name, components.NewTags(stack, zone.Name)),
	}, c.child(ctx))
	if err != nil {
		return fmt.Errorf("register the subnet of %s: %w", zone.Name, err)
	}
	c.subnets[zone.Name] = subnet.ID()
	if !zone.Old {
		c.current = append(c.current, subnet.ID())
	}

	route, err := ec2.NewRouteTableAssociation(ctx, zone.Name, &ec2.RouteTableAssociationArgs{
		SubnetId:     subnet.ID(),
		RouteTableId: table,
	}, c.child(ctx))
	if err != nil {
		return fmt.Errorf("register the routes of %s: %w", zone.Name, err)
	}

	reservation, err := ec2.NewSubnetCidrReservation(ctx, zone.Name, &ec2.SubnetCidrReservationArgs{
		SubnetId:        subnet.ID(),
		CidrBlock:       pulumi.String(zone.Slots),
		ReservationType: pulumi.String("explicit"),
		Description:     pulumi.String(SlotRange),
	}, c.child(ctx))
	if err != nil {
		return fmt.Errorf("register the reserved addresses of %s: %w", zone.Name, err)
	}

	c.ready = append(c.ready, route, reservation)
	return nil
}

// firewall registers a security group for each role, with its outgoing and incoming rules.
func (c *Cloud) firewall(ctx *pulumi.Context, args components.NetworkArgs) error {
	for _, role := range api.Roles() {
		name := string(role)
		owned := components.NewTags(args.Stack, name).OfRole(role)
		group, err := c.securityGroup(ctx, name, "The "+name+" nodes of stack "+args.Stack, owned)
		if err != nil {
			return err
		}
		c.groups[role] = group.ID()
	}

	for _, role := range api.Roles() {
		if err := c.outbound(ctx, role, args.CIDR); err != nil {
			return err
		}
		if err := c.openEgress(ctx, role, args); err != nil {
			return err
		}
	}

	for _, r := range args.Rules {
		if err := c.rule(ctx, r.Role, r.Name, c.inbound(r)); err != nil {
			return err
		}
	}
	return nil
}

// inbound returns the inputs of an incoming rule.
func (c *Cloud) inbound(r components.Rule) *ec2.SecurityGroupRuleArgs {
	in := &ec2.SecurityGroupRuleArgs{
		Type:     pulumi.String("ingress"),
		Protocol: pulumi.String(protocols[r.Protocol]),
		FromPort: pulumi.Int(r.First),
		ToPort:   pulumi.Int(r.Last),
	}

	switch r.From {
	case "":
		in.CidrBlocks = pulumi.ToStringArray(r.CIDRs)
	case r.Role:
		in.Self = pulumi.Bool(true)
	default:
		in.SourceSecurityGroupId = c.groups[r.From]
	}
	return in
}

// securityGroup registers a group without rules. Its replacement is created first: the name is free in the new network,
// and AWS does not delete a group that machines use.
func (c *Cloud) securityGroup(ctx *pulumi.Context, name, description string,
	owned components.Tags) (*ec2.SecurityGroup, error) {
	group, err := ec2.NewSecurityGroup(ctx, name, &ec2.SecurityGroupArgs{
		Name:        pulumi.String(owned[components.TagName]),
		Description: pulumi.String(description),
		VpcId:       c.vpc,
		Tags:        c.tags("SecurityGroup", name, owned),
	}, c.child(ctx), pulumi.DeleteBeforeReplace(false))
	if err != nil {
		return nil, fmt.Errorf("register the security group %s: %w", name, err)
	}
	return group, nil
}

// privateEC2 lets workers reach the API of EC2 without a public address. A worker that loses the endpoint's address has
// none for some minutes, but it may have to take the endpoint back. With disks, data nodes use it to attach theirs.
func (c *Cloud) privateEC2(ctx *pulumi.Context, args components.NetworkArgs) error {
	if args.NoFailover && !args.Disks { // AWS charges for it by the hour
		return nil
	}

	const name = "ec2"
	owned := components.NewTags(args.Stack, name)
	group, err := c.securityGroup(ctx, name, "The API of EC2 for workers of stack "+args.Stack, owned)
	if err != nil {
		return err
	}

	for _, caller := range []struct {
		rule  string
		role  api.Role
		calls bool
	}{
		{name, api.RoleWorker, true},
		{name + "-from-data", api.RoleData, args.Disks},
		{name + "-from-main", api.RoleMain, args.EtcdDisk}, // the API's name leads here for all machines
	} {
		if !caller.calls {
			continue
		}
		if err := c.admitHTTPS(ctx, caller.rule, group, caller.role); err != nil {
			return err
		}
	}

	_, err = ec2.NewVpcEndpoint(ctx, name, &ec2.VpcEndpointArgs{
		VpcId:             c.vpc,
		ServiceName:       pulumi.String("com.amazonaws." + c.options.Region + ".ec2"),
		VpcEndpointType:   pulumi.String("Interface"),
		SubnetIds:         c.current,
		SecurityGroupIds:  pulumi.StringArray{group.ID()},
		PrivateDnsEnabled: pulumi.Bool(true), // workers use the API's usual name
		Tags:              c.tags("VpcEndpoint", name, owned),
	}, c.child(ctx), pulumi.DependsOn(c.ready)) // it gets addresses that are not reserved
	if err != nil {
		return fmt.Errorf("register the VPC endpoint for EC2: %w", err)
	}
	return nil
}

// admitHTTPS opens the security group of a VPC endpoint to the machines of a role.
func (c *Cloud) admitHTTPS(ctx *pulumi.Context, name string, group *ec2.SecurityGroup, from api.Role) error {
	rule, err := ec2.NewSecurityGroupRule(ctx, name, &ec2.SecurityGroupRuleArgs{
		Type: pulumi.String("ingress"), Protocol: pulumi.String("tcp"), FromPort: pulumi.Int(443), ToPort: pulumi.Int(443),
		SecurityGroupId: group.ID(), SourceSecurityGroupId: c.groups[from], Description: c.mark(name),
	}, c.child(ctx))
	if err != nil {
		return fmt.Errorf("register the rule %s: %w", name, err)
	}
	c.ready = append(c.ready, rule)
	return nil
}

// outbound registers the outgoing rules of a role. Machines can connect to each other, if the incoming rules of the
// other allow it, and to the bucket.
//
// Workers move the endpoint's address, and the controllers on main nodes change the number of workers. They use other
// AWS services for that, whose addresses are not known in advance. DNS and time servers do not need a rule, because
// security groups do not apply to their addresses.
func (c *Cloud) outbound(ctx *pulumi.Context, role api.Role, cidr string) error {
	err := c.rule(ctx, role, "to-nodes", &ec2.SecurityGroupRuleArgs{
		Type:       pulumi.String("egress"),
		Protocol:   pulumi.String("-1"), // all protocols
		FromPort:   pulumi.Int(0),
		ToPort:     pulumi.Int(0),
		CidrBlocks: pulumi.ToStringArray([]string{cidr}),
	})
	if err != nil {
		return err
	}

	https := &ec2.SecurityGroupRuleArgs{
		Type: pulumi.String("egress"), Protocol: pulumi.String("tcp"), FromPort: pulumi.Int(443), ToPort: pulumi.Int(443),
	}
	if role != api.RoleData {
		https.CidrBlocks = pulumi.ToStringArray([]string{anywhere})
		return c.rule(ctx, role, "to-https", https)
	}
	https.PrefixListIds = pulumi.StringArray{c.s3}
	return c.rule(ctx, role, "to-s3", https)
}

// protocols are the names of protocols in security groups.
var protocols = map[components.Protocol]string{components.TCP: "tcp", components.UDP: "udp", components.VRRP: "112"}
