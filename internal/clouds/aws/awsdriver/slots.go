package awsdriver

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/components"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

// slots are the autoscaling groups of a stack's main and data nodes, one for each. A group never stops its machine by itself.
type slots struct {
	client aws.Client
}

// openSlots returns the slots of a stack. It uses the same credentials as the AWS CLI.
func openSlots(ctx context.Context, spec *stacks.Spec) (driver.Slots, error) {
	client, err := newClient(ctx, spec.AWS.Region)
	if err != nil {
		return nil, err
	}
	return slots{client}, nil
}

// Machine returns the ID and the cloud's state of the machine in a node's slot. The ID is empty if there is no machine.
// It fails if the group's tags name another node, or if the group has several machines.
func (s slots) Machine(ctx context.Context, node api.Identity) (id, state string, err error) {
	name := api.ResourceName(node.Stack, node.Name)
	group, err := s.client.Group(ctx, name)
	if err != nil {
		return "", "", err
	}
	for key, want := range components.NewTags(node.Stack, node.Name).OfNode(node) {
		if group.Tags[key] != want {
			return "", "", fmt.Errorf("autoscaling group %s does not belong to %s: its tag %s is %q, not %q", name, node.Name, key, group.Tags[key], want)
		}
	}
	if len(group.Instances) > 1 { // the old one may still be listed
		group.Instances = slices.DeleteFunc(group.Instances, func(i aws.Instance) bool { return strings.HasPrefix(i.State, driver.Terminating) })
	}
	switch len(group.Instances) {
	case 0:
		return "", "", nil
	case 1:
		return group.Instances[0].ID, group.Instances[0].State, nil
	}
	all := lists.Map(group.Instances, func(i aws.Instance) string { return i.ID + " (" + i.State + ")" })
	return "", "", fmt.Errorf("autoscaling group %s has more than one instance: %s", name, strings.Join(all, ", "))
}

// Replace stops a machine, so that the cloud starts a new one in its slot.
func (s slots) Replace(ctx context.Context, machine string) error {
	return s.client.Terminate(ctx, machine, false)
}
