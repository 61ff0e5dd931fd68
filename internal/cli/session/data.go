package session

import (
	"context"
	"fmt"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
	"devctl/internal/ops"
	"devctl/stacks"
)

// MayChange refuses another owner's data before a command asks or sends anything. The controllers refuse it too.
// users is a sentence for the question, with a space before it. It is empty if no service uses the data.
func (d *Session) MayChange(ctx context.Context, data kinds.Data) (users string, err error) {
	running, err := d.running(ctx)
	if err != nil {
		return "", fmt.Errorf("find the services that use the %s: %w", data, err)
	}
	if err := data.CheckChange(running, d.Global.App); err != nil {
		return "", err
	}

	names := lists.Map(data.Users(running), func(s api.Service) string { return s.Name })
	switch len(names) {
	case 0:
		return "", nil
	case 1:
		return " The service " + names[0] + " uses it.", nil
	}
	return " The services " + strings.Join(names, ", ") + " use it.", nil
}

// WarnOfOwner says if an app reads another owner's data.
func (d *Session) WarnOfOwner(ctx context.Context, data kinds.Data) {
	if d.Global.App == "" {
		return
	}
	running, err := d.running(ctx)
	if err != nil { // the command reports that itself
		return
	}
	if other := data.OtherOwner(running, d.Global.App); other != "" {
		d.Warnf("the %s has data of %s, not of app %s.", data, other, d.Global.App)
	}
}

// running returns the stack's deployment, which is empty before the first one.
func (d *Session) running(ctx context.Context) (deployment api.Deployment, err error) {
	err = d.WithControllers(ctx, func(c Cluster, _ *stacks.Outputs) error {
		now, err := ops.Ask(ctx, c.Services)
		if now.Deployment != nil {
			deployment = *now.Deployment
		}
		return err
	})
	return deployment, err
}
