package aws

import (
	"fmt"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/iam"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/components"
)

// identity registers the IAM role of a group's machines, its permissions, and the profile that gives it to them.
func (c *Cloud) identity(ctx *pulumi.Context, g *group) error {
	name := string(g.Role)
	physical := pulumi.String(api.ResourceName(g.Stack, name))
	owned := components.NewTags(g.Stack, name).OfRole(g.Role)

	inputs := &iam.RoleArgs{
		Name:             physical,
		Description:      pulumi.String("The " + name + " nodes of stack " + g.Stack),
		AssumeRolePolicy: pulumi.String(assumePolicy()),
		Tags:             c.tags("Role", name, owned),
		// AWS does not delete a role with a policy, and an interrupted run may not have saved the policy.
		ForceDetachPolicies: pulumi.Bool(true),
	}
	if boundary := c.options.PermissionsBoundary; boundary != "" {
		inputs.PermissionsBoundary = pulumi.String(boundary)
	}
	role, err := iam.NewRole(ctx, name, inputs, c.child(ctx))
	if err != nil {
		return fmt.Errorf("register the IAM role: %w", err)
	}
	g.role = role.Arn

	policy, err := iam.NewRolePolicy(ctx, name, &iam.RolePolicyArgs{
		Name: physical, Role: role.Name, Policy: c.permissions(g),
	}, c.child(ctx))
	if err != nil {
		return fmt.Errorf("register the policy of the IAM role: %w", err)
	}
	g.ready = append(g.ready, policy)

	profile, err := iam.NewInstanceProfile(ctx, name, &iam.InstanceProfileArgs{
		Name: physical, Role: role.Name, Tags: c.tags("InstanceProfile", name, owned),
	}, c.child(ctx))
	if err != nil {
		return fmt.Errorf("register the instance profile: %w", err)
	}
	g.profile = profile.Arn
	return nil
}

// permissions returns the policy of a group's machines. Only that of the workers has to wait for the endpoint.
func (c *Cloud) permissions(g *group) pulumi.StringInput {
	if g.Role == api.RoleWorker {
		return g.Endpoint.ID.ApplyT(func(allocation string) string {
			return rolePolicy(c.options, g.Stack, g.Role, allocation)
		}).(pulumi.StringOutput)
	}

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
	return pulumi.String(rolePolicy(c.options, g.Stack, g.Role, "", more...))
}
