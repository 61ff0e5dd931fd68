package aws

import (
	"fmt"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/internal/api/rulename"
)

// rule registers a rule of a role, once for each of its address ranges. Its direction, ports and ranges must be
// constants.
func (c *Cloud) rule(ctx *pulumi.Context, role api.Role, purpose string, inputs *ec2.SecurityGroupRuleArgs) error {
	r := rulename.Rule{
		Purpose:  string(role) + "-" + purpose,
		Egress:   inputs.Type == pulumi.String("egress"),
		Protocol: string(inputs.Protocol.(pulumi.String)),
		First:    int(inputs.FromPort.(pulumi.Int)),
		Last:     int(inputs.ToPort.(pulumi.Int)),
	}
	inputs.SecurityGroupId = c.groups[role]
	inputs.Description = c.mark(r.Purpose) // this type has no tags

	ranges, _ := inputs.CidrBlocks.(pulumi.StringArray)
	var first []pulumi.Resource
	for i := range max(1, len(ranges)) {
		own := *inputs
		if len(ranges) > 0 {
			r.CIDR = string(ranges[i].(pulumi.String))
			own.CidrBlocks = ranges[i : i+1]
		}

		rule, err := ec2.NewSecurityGroupRule(ctx, r.Name(), &own, c.child(ctx), upgrading(r, first))
		if err != nil {
			return fmt.Errorf("register the rule %s: %w", r.Name(), err)
		}
		if i == 0 {
			first = []pulumi.Resource{rule}
		}
		c.ready = append(c.ready, rule)
	}
	return nil
}

// upgrading is for Pulumi's CLI, which does not migrate a state as devctl does. An older state has one rule for each
// purpose. The first new rule replaces it. The others wait for that, because AWS refuses a range that it has.
func upgrading(r rulename.Rule, first []pulumi.Resource) pulumi.ResourceOption {
	if first != nil {
		return pulumi.DependsOn(first)
	}
	old := pulumi.String(r.Purpose)
	return pulumi.Aliases([]pulumi.Alias{{Name: old}, {Name: old, NoParent: pulumi.Bool(true)}})
}
