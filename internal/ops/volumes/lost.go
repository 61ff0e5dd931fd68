package volumes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/internal/ops"
)

// withLocations returns the deployment of an answer that has one, and knows where its volumes are.
func withLocations(now api.Assigned) api.Target {
	return now.Deployment.With(now.StackFacts).WithEnvironments()
}

// IsLost reports whether a plain volume was on a disk that its node no longer has. The controllers replace the copies
// of databases and replicated folders themselves.
func IsLost(now api.Assigned, name string) bool {
	if now.Deployment == nil {
		return false
	}
	d := withLocations(now)
	return scheduler.IsLost(d, name) && !kinds.Replicated(d, name) && !kinds.IsDatabaseVolume(name)
}

// CheckIntact refuses to read a lost volume.
func (v Volume) CheckIntact() error {
	if !v.Lost {
		return nil
	}
	return ops.WithNext(fmt.Errorf("volume %s is lost with the old disk of %s", v.Name, v.Node),
		"%s restores it, and %s forgets it", "backup restore --latest --volume "+v.Name, "volume delete "+v.Name)
}

// Renew tells the controllers that lost volumes are complete on the new disk of their node. Their services then start.
// before is from before the copy.
func Renew(ctx context.Context, s ops.Stack, before api.Assigned, node string, names ...string) error {
	req := api.MoveRequest{Names: names, From: node, To: node, Deployed: before.Deployed}
	if err := s.API.MoveVolumes(ctx, req); err != nil {
		return fmt.Errorf("give volume %s the new disk of %s: %w", strings.Join(names, ", "), node, err)
	}
	return nil
}

// AwaitRenewed waits until the services of renewed or moved volumes are ready. It names those that lack another volume.
func AwaitRenewed(ctx context.Context, s ops.Stack, names ...string) error {
	now, err := s.API.Assignments(ctx)
	if err != nil {
		return fmt.Errorf("find the services of volume %s: %w", strings.Join(names, ", "), err)
	}
	d := withLocations(now)
	services := usersOf(d, names)
	for _, other := range volumebackups.Losses(d) {
		if rest := lists.Without(services, other.Services); len(rest) < len(services) {
			s.Say("warning: %s.", other)
			services = rest
		}
	}
	return awaitReady(ctx, s, services)
}

// usersOf returns the services that should run all the time with one of the volumes.
func usersOf(d api.Target, volumes []string) (names []string) {
	for _, s := range api.VolumeUsers(d.Services) {
		mounts := slices.ContainsFunc(volumes, func(name string) bool { return scheduler.Mounts(s.Volumes, name) })
		if mounts && s.Trigger == nil && !s.Control.Stopped {
			names = append(names, s.Name)
		}
	}
	return slices.Compact(names)
}

func awaitReady(ctx context.Context, s ops.Stack, services []string) error {
	if len(services) == 0 {
		return nil
	}
	names := strings.Join(services, ", ")
	lacksInstances := func(one api.ServiceStatus) bool {
		return slices.Contains(services, one.Name) && one.Ready < one.Instances
	}
	_, err := s.Wait(ctx, ops.Goal{
		Who: names, Until: "all instances are ready", Timeout: ops.HealTimeout,
		Fits: func(st api.Status) bool { return !slices.ContainsFunc(st.Services, lacksInstances) },
	})
	if err != nil {
		return ops.WithNext(fmt.Errorf("the data is back, but %s has not started: %w", names, err),
			"%s and %s show why", "status", "logs "+services[0])
	}
	s.Say("Running again: %s.", names)
	return nil
}

// Refill gives a lost volume the files of an archive, and waits for its services.
func (v Volumes) Refill(ctx context.Context, volume Volume, file string) error {
	if err := v.fill(ctx, volume.Node, volume.Name, file); err != nil {
		return err
	}
	if err := Renew(ctx, v.stack, v.now, volume.Node, volume.Name); err != nil {
		return err
	}
	return AwaitRenewed(ctx, v.stack, volume.Name)
}
