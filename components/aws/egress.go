package aws

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/components"
)

// destinations returns what the containers of a role need in addition to outbound. AWS refuses a rule that a group has already.
func destinations(args components.NetworkArgs, role api.Role) []api.Destination {
	if role == api.RoleData {
		return args.EgressOf(role)
	}
	return args.EgressOf(role, api.PortRange{First: 443, Last: 443})
}

// openEgress registers the outgoing rules for the containers of a role.
func (c *Cloud) openEgress(ctx *pulumi.Context, role api.Role, args components.NetworkArgs) error {
	for _, d := range destinations(args, role) {
		err := c.rule(ctx, role, "to-"+d.Ports.Protocol()+"-"+d.Ports.Numbers(), &ec2.SecurityGroupRuleArgs{
			Type:       pulumi.String("egress"),
			Protocol:   pulumi.String(d.Ports.Protocol()),
			FromPort:   pulumi.Int(d.Ports.First),
			ToPort:     pulumi.Int(d.Ports.Last),
			CidrBlocks: pulumi.ToStringArray(d.CIDRs()),
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// allBuckets replaces endpointPolicy in a stack with egress, because containers also reach the region's buckets through the VPC's
// endpoint. It grants nothing: each request still needs its own permission.
func allBuckets() string {
	return policy(statement{Sid: "Egress", Effect: "Allow", Principal: "*", Action: []string{"s3:*"}, Resource: []string{"*"}})
}

// rulesPerGroup is how many rules a security group of a new account can have in each direction.
const rulesPerGroup = 60

// checkRules refuses groups with too many rules, so that an update does not stop halfway. AWS counts each range as a rule.
func (c *Cloud) checkRules(args components.NetworkArgs) error {
	limit := cmp.Or(c.options.RulesPerGroup, rulesPerGroup)
	var errs []error
	check := func(role api.Role, rules int, direction, fix string) {
		if rules > limit {
			errs = append(errs, fmt.Errorf("the security group of the %s nodes needs %d %s rules, but AWS allows %d: %s, "+
				"or raise the account's quota and set devctl:aws.rulesPerGroup", role, rules, direction, limit, fix))
		}
	}

	for _, role := range api.Roles() {
		in := 0
		for _, r := range args.Rules {
			if r.Role == role {
				in += max(1, len(r.CIDRs))
			}
		}
		check(role, in, "inbound", "publish fewer ports, list fewer ranges of clients and admins")

		out := 2 // see outbound
		for _, d := range destinations(args, role) {
			out += len(d.To)
		}
		check(role, out, "outbound", "list fewer ranges in devctl:egress")
	}
	return errors.Join(errs...)
}
