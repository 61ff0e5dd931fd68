package awsdriver

import (
	"context"
	"strings"

	"devctl/api"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

var _ driver.WorkerAccount = Account{}

// Workers returns the autoscaling group of the workers.
func (a Account) Workers(spec *stacks.Spec, _ []driver.Resource) (driver.Workers, error) {
	return workers{a.Client, api.ResourceName(spec.Stack, string(api.RoleWorker)), spec.Nodes.Worker.Min}, nil
}

type workers struct {
	client aws.Client
	group  string
	min    int
}

func (workers) Pooled() bool { return false }

func (w workers) List(ctx context.Context) (all []driver.Worker, err error) {
	group, err := w.client.Group(ctx, w.group)
	for _, i := range group.Instances {
		if !strings.HasPrefix(i.State, "Terminat") { // Terminating, Terminated …
			all = append(all, driver.Worker{ID: i.ID, Old: i.Old})
		}
	}
	return all, err
}

func (w workers) Grow(ctx context.Context, count int) error {
	group, err := w.client.Group(ctx, w.group)
	if err != nil || group.Desired >= count {
		return err
	}
	return w.client.Resize(ctx, w.group, count)
}

func (w workers) End(ctx context.Context, id string) error {
	group, err := w.client.Group(ctx, w.group)
	if err != nil {
		return err
	}
	return w.client.Terminate(ctx, id, group.Desired > w.min) // AWS refuses to go below the minimum
}
