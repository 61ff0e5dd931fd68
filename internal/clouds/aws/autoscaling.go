package aws

import (
	"context"
	"errors"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling/types"
)

// Group is an Auto Scaling group.
type Group struct {
	Name       string
	Tags       map[string]string
	Propagated []string // keys of the Tags that its machines get too
	Desired    int      // how many machines it should have
	Instances  []Instance
}

// Instance is a machine of a group.
type Instance struct {
	ID    string
	State string // Pending, InService, Terminating …
	Old   bool   // its launch template, or the version of it, is not the group's
}

func (c Client) scaling() *autoscaling.Client {
	return autoscaling.NewFromConfig(c.Config("autoscaling"))
}

// Group looks up a group by its name.
func (c Client) Group(ctx context.Context, name string) (Group, error) {
	all, err := c.groups(ctx, &autoscaling.DescribeAutoScalingGroupsInput{AutoScalingGroupNames: []string{name}})
	if err != nil {
		return Group{}, fmt.Errorf("look up autoscaling group %s: %w", name, err)
	}
	if len(all) != 1 || all[0].Name != name {
		return Group{}, fmt.Errorf("look up autoscaling group %s: not found in %s", name, c.Region)
	}
	return all[0], nil
}

// Tagged returns all groups with the given tag.
func (c Client) Tagged(ctx context.Context, key, value string) ([]Group, error) {
	all, err := c.groups(ctx, &autoscaling.DescribeAutoScalingGroupsInput{Filters: []types.Filter{{Name: new("tag:" + key), Values: []string{value}}}})
	if err != nil {
		return nil, fmt.Errorf("look up the autoscaling groups with the tag %s=%s: %w", key, value, err)
	}
	return all, nil
}

func (c Client) groups(ctx context.Context, input *autoscaling.DescribeAutoScalingGroupsInput) ([]Group, error) {
	var all []Group
	for pages := autoscaling.NewDescribeAutoScalingGroupsPaginator(c.scaling(), input); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, scalingCause(err)
		}
		if page.AutoScalingGroups == nil { // the SDK accepts an answer that is not XML, but it must not mean that all machines are gone
			return nil, errors.New("read the answer: it has no list of groups")
		}
		for _, found := range page.AutoScalingGroups {
			g := Group{Name: aws.ToString(found.AutoScalingGroupName), Tags: map[string]string{}, Desired: int(aws.ToInt32(found.DesiredCapacity))}
			for _, tag := range found.Tags {
				g.Tags[aws.ToString(tag.Key)] = aws.ToString(tag.Value)
				if aws.ToBool(tag.PropagateAtLaunch) {
					g.Propagated = append(g.Propagated, aws.ToString(tag.Key))
				}
			}
			for _, i := range found.Instances {
				g.Instances = append(g.Instances, Instance{aws.ToString(i.InstanceId), string(i.LifecycleState), version(i.LaunchTemplate) != version(found.LaunchTemplate)})
			}
			all = append(all, g)
		}
	}
	return all, nil
}

func version(template *types.LaunchTemplateSpecification) string {
	if template == nil {
		return ""
	}
	return aws.ToString(template.LaunchTemplateId) + " " + aws.ToString(template.Version)
}

// Unhealthy reports a machine to its group, which replaces it.
func (c Client) Unhealthy(ctx context.Context, instance string) error {
	input := &autoscaling.SetInstanceHealthInput{InstanceId: &instance, HealthStatus: new("Unhealthy")}
	if _, err := c.scaling().SetInstanceHealth(ctx, input); err != nil {
		return fmt.Errorf("report instance %s: %w", instance, scalingCause(err))
	}
	return nil
}

// Terminate terminates a machine of a group. Another machine replaces it, unless fewer is set: then the group shrinks.
// Protection from scale-in does not prevent this.
func (c Client) Terminate(ctx context.Context, instance string, fewer bool) error {
	if fewer { // a repeated request could shrink the group twice, so the caller must look at the group first
		c.Settings.RetryMaxAttempts = 1
	}
	input := &autoscaling.TerminateInstanceInAutoScalingGroupInput{InstanceId: &instance, ShouldDecrementDesiredCapacity: &fewer}
	if _, err := c.scaling().TerminateInstanceInAutoScalingGroup(ctx, input); err != nil {
		return fmt.Errorf("terminate instance %s: %w", instance, scalingCause(err))
	}
	return nil
}

// Resize sets how many machines a group should have. AWS rejects a size outside the group's minimum and maximum.
func (c Client) Resize(ctx context.Context, group string, size int) error {
	input := &autoscaling.SetDesiredCapacityInput{AutoScalingGroupName: &group, DesiredCapacity: new(int32(size))}
	if _, err := c.scaling().SetDesiredCapacity(ctx, input); err != nil {
		return fmt.Errorf("resize autoscaling group %s to %d: %w", group, size, scalingCause(err))
	}
	return nil
}
