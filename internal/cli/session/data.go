package session

import (
	"context"
	"fmt"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
	"devctl/internal/ops"
)

// MayChange refuses another owner's data before a command asks or sends anything. The controllers refuse it too.
// It returns the names of the services that use the data.
func (s *Session) MayChange(ctx context.Context, c Cluster, data kinds.Data) (users []string, err error) {
	running, err := runningDeployment(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("find the services that use the %s: %w", data, err)
	}
	if err := data.CheckChange(running, s.Global.App); err != nil {
		return nil, err
	}
	return lists.Map(data.Users(running), func(user api.Service) string { return user.Name }), nil
}

// WarnOfOwner says if an app reads another owner's data. It ignores errors, which the command then reports itself.
func (s *Session) WarnOfOwner(ctx context.Context, data kinds.Data) {
	if s.Global.App == "" {
		return
	}

	c, _, err := s.Controllers(ctx)
	if err != nil {
		return
	}
	defer c.Close()
	running, err := runningDeployment(ctx, c)
	if err != nil {
		return
	}

	if other := data.OtherOwner(running, s.Global.App); other != "" {
		s.Warnf("the %s has data of %s, not of app %s.", data, other, s.Global.App)
	}
}

// runningDeployment returns the stack's deployment with its environments. It is empty before the first one.
func runningDeployment(ctx context.Context, c Cluster) (api.Deployment, error) {
	running, err := ops.Ask(ctx, c.Services)
	if err != nil || running.Deployment == nil {
		return api.Deployment{}, err
	}
	return *running.WithEnvironments().Deployment, nil
}
