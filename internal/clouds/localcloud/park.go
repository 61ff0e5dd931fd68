package localcloud

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/moby/moby/api/types/container"
	"golang.org/x/sync/errgroup"

	"devctl/api"
)

// parkedPolicy marks the containers of a stack that a user has stopped. They stay stopped when Docker restarts.
const parkedPolicy = container.RestartPolicyUnlessStopped

// Park shuts a stack down, and keeps its containers and disks. It can be interrupted, and Resume undoes any part.
func Park(ctx context.Context, stack string) error {
	return withCloud(func(c *Cloud) error {
		if err := c.setPolicy(ctx, stack, restartPolicy, parkedPolicy); err != nil {
			return err
		}
		if err := c.leaveRouter(ctx, stack); err != nil {
			return err
		}
		// The supervisor would start the nodes again. They stop together, so that none takes over from another.
		for _, roles := range [][]api.Role{{roleSupervisor, roleGateway}, api.Roles(), {roleBackups}} {
			if err := c.stopRoles(ctx, stack, roles); err != nil {
				return err
			}
		}
		return nil
	})
}

// stopRoles stops the containers of some roles at the same time.
func (c *Cloud) stopRoles(ctx context.Context, stack string, roles []api.Role) error {
	all, err := c.Containers(ctx, "list containers", ofRole(stack, ""))
	var stopping errgroup.Group
	for _, one := range all {
		if role := api.Role(one.Labels[labelRole]); slices.Contains(roles, role) {
			node := api.Identity{Name: displayName(one), Role: role, Works: role == api.RoleMain && hasVolumes(one)}
			stopping.Go(func() error { return c.stopNode(ctx, node, one.ID) })
		}
	}
	return errors.Join(err, stopping.Wait())
}

// hasVolumes reports whether a node has the disk for the volumes of services.
func hasVolumes(node container.Summary) bool {
	return slices.ContainsFunc(node.Mounts, func(m container.MountPoint) bool { return m.Destination == api.VolumesDir })
}

// Resume starts the containers of a stack, and does not wait for their boot. The next connection starts its gateway.
func Resume(ctx context.Context, stack string) error {
	return withCloud(func(c *Cloud) error {
		all, err := c.Containers(ctx, "list containers", ofRole(stack, ""))
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(all, func(one container.Summary) bool { return one.Labels[labelNode] != "" }) {
			return fmt.Errorf("stack %[1]q has no machines on this Docker engine; `devctl up -s %[1]s` says what is left", stack)
		}
		var failures []error
		for _, role := range slices.Concat(bootOrder, []api.Role{roleBackups, roleSupervisor}) {
			for _, one := range all {
				if one.Labels[labelRole] == string(role) {
					failures = append(failures, c.startNode(ctx, displayName(one), one.ID))
				}
			}
		}
		return errors.Join(append(failures, c.setPolicy(ctx, stack, parkedPolicy, restartPolicy))...)
	})
}

// setPolicy replaces a restart policy in all containers of a stack. A node that was never ready keeps having none.
func (c *Cloud) setPolicy(ctx context.Context, stack string, from, to container.RestartPolicyMode) error {
	all, err := c.Containers(ctx, "list containers", ofRole(stack, ""))
	if err != nil {
		return err
	}
	return c.Call(ctx, "set the restart policy of stack "+stack, func(ctx context.Context) error {
		for _, one := range all {
			details, err := c.InspectContainer(ctx, one.ID)
			if err == nil && details.HostConfig.RestartPolicy.Name == from {
				err = c.SetRestartPolicy(ctx, one.ID, to)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// Parked reports whether a user has stopped a stack.
func Parked(ctx context.Context, stack string) (bool, error) {
	return fromCloud(func(c *Cloud) (bool, error) { return c.parked(ctx, stack) })
}

func (c *Cloud) parked(ctx context.Context, stack string) (bool, error) {
	mains, err := c.Nodes(ctx, stack, api.RoleMain)
	return slices.ContainsFunc(mains, func(n Node) bool { return n.Parked }), err
}

func (c *Cloud) checkNotParked(ctx context.Context, stack string) error {
	parked, err := c.parked(ctx, stack)
	if parked {
		return fmt.Errorf("stack %[1]q is stopped; run `devctl stack start -s %[1]s`", stack)
	}
	return err
}
