package aws

import (
	"maps"
	"slices"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/autoscaling"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
)

// tags returns all tags of a resource. They are its own inputs, because a program may bring its own provider, and a
// provider's default tags reach neither groups nor machines.
//
// TagMade finds the resource if an interrupted run has not saved it in the state.
func (c *Cloud) tags(kind, name string, owned components.Tags) pulumi.StringMap {
	all := components.Tags{}
	for _, tag := range c.foreignTags(kind, name) {
		all[tag.Key] = tag.Value
	}
	maps.Copy(all, c.options.Tags)
	maps.Copy(all, owned)

	inputs := pulumi.ToStringMap(all)
	inputs[components.TagMade] = c.mark(name)
	return inputs
}

func (c *Cloud) foreignTags(kind, name string) []components.ForeignTag {
	if c.options.ForeignTags == nil {
		return nil
	}
	return c.options.ForeignTags(kind, name)
}

// mark returns the text that shows whose resource this is, and its name in the program.
func (c *Cloud) mark(name string) pulumi.StringOutput {
	return c.id.ToStringOutput().ApplyT(func(id string) string { return components.Made(id, name) }).(pulumi.StringOutput)
}

// groupTags returns the tags of a group. Its machines get theirs from the template.
func (c *Cloud) groupTags(name string, owned components.Tags) autoscaling.GroupTagArray {
	all := c.tags("Group", name, owned)
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(key string) bool { return key == components.TagMade })

	propagated := map[string]bool{}
	for _, tag := range c.foreignTags("Group", name) {
		propagated[tag.Key] = tag.PropagateAtLaunch
	}

	var list autoscaling.GroupTagArray
	for _, key := range append(keys, components.TagMade) {
		list = append(list, autoscaling.GroupTagArgs{
			Key: pulumi.String(key), Value: all[key], PropagateAtLaunch: pulumi.Bool(propagated[key]),
		})
	}
	return list
}

// launchTags returns the tags of a machine and of what is created with it. They lack TagMade, because the machine's
// group replaces them.
func (c *Cloud) launchTags(g *group, owned components.Tags) ec2.LaunchTemplateTagSpecificationArray {
	all := components.Tags{}
	maps.Copy(all, c.options.Tags)
	maps.Copy(all, owned)

	var list ec2.LaunchTemplateTagSpecificationArray
	for _, kind := range []string{"instance", "network-interface", "volume"} {
		if kind == "network-interface" && g.Elastic == nil {
			continue // the interface of a slot has its own tags and is kept when a machine is replaced
		}
		list = append(list, ec2.LaunchTemplateTagSpecificationArgs{
			ResourceType: pulumi.String(kind), Tags: pulumi.ToStringMap(all),
		})
	}
	return list
}
