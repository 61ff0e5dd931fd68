package awsnode

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/clouds/aws"
)

// scalingGroup is a group of machines on AWS.
type scalingGroup struct {
	client aws.Client
	name   string
}

func (g scalingGroup) Machines(ctx context.Context) (ids []string, wanted int, err error) {
	client, err := g.client.Here(ctx)
	if err != nil {
		return nil, 0, err
	}
	group, err := client.Group(ctx, g.name)
	if err != nil {
		return nil, 0, err
	}
	return running(group.Instances), group.Desired, nil
}

// running returns the IDs of the machines that are not terminating.
func running(machines []aws.Instance) (ids []string) {
	for _, i := range machines {
		if !strings.HasPrefix(i.State, "Terminat") { // Terminating, Terminating:Wait, Terminated …
			ids = append(ids, i.ID)
		}
	}
	return ids
}

func (g scalingGroup) Resize(ctx context.Context, count int) error {
	client, err := g.client.Here(ctx)
	if err != nil {
		return err
	}
	return client.Resize(ctx, g.name, count)
}

func (g scalingGroup) End(ctx context.Context, id string) error {
	client, err := g.client.Here(ctx)
	if err != nil {
		return err
	}
	return client.Terminate(ctx, id, true)
}

// scalingGroups are all groups of a stack on AWS.
type scalingGroups struct {
	client aws.Client
	stack  string
}

func (g scalingGroups) Running(ctx context.Context) ([]string, error) {
	client, err := g.client.Here(ctx)
	if err != nil {
		return nil, err
	}
	groups, err := client.Tagged(ctx, api.TagStack, g.stack)
	var ids []string
	for _, group := range groups {
		ids = append(ids, running(group.Instances)...)
	}
	return ids, err
}

func (g scalingGroups) Report(ctx context.Context, id string) error {
	client, err := g.client.Here(ctx)
	if err != nil {
		return err
	}
	return client.Unhealthy(ctx, id)
}

// Set resizes the groups of spare nodes. A failure of one group does not hold up the others.
func (g scalingGroups) Set(ctx context.Context, on map[string]bool) error {
	var errs []error
	for _, node := range slices.Sorted(maps.Keys(on)) {
		errs = append(errs, g.setSpare(ctx, node, on[node]))
	}
	return errors.Join(errs...)
}

func (g scalingGroups) setSpare(ctx context.Context, node string, on bool) error {
	client, err := g.client.Here(ctx)
	if err != nil {
		return err
	}
	group, err := client.Group(ctx, api.ResourceName(g.stack, node))
	if err != nil {
		return err
	}
	size := 0
	if on {
		size = 1
	}
	if group.Desired != size {
		err = client.Resize(ctx, group.Name, size)
	}
	if on || err != nil {
		return err
	}
	for _, id := range running(group.Instances) { // they are protected from scale-in, so the group does not terminate them
		err = errors.Join(err, client.Terminate(ctx, id, false))
	}
	return err
}
