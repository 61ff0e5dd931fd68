package localcloud

import (
	"context"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"

	"devctl/internal/image/docker"
)

// Leftovers lists all Docker objects of the stack as text: "container NAME", "network NAME", "volume NAME".
func Leftovers(ctx context.Context, stack string) ([]string, error) {
	return fromCloud(func(c *Cloud) ([]string, error) { return c.leftovers(ctx, stack) })
}

// RemoveStack removes all Docker objects of the stack, even if they are not in its state. It does nothing if there are
// none.
func RemoveStack(ctx context.Context, stack string) error {
	return withCloud(func(c *Cloud) error { return c.RemoveNetwork(ctx, stack) })
}

func (c *Cloud) leftovers(ctx context.Context, stack string) ([]string, error) {
	var left []string
	err := c.Call(ctx, "look for leftovers of stack "+stack, func(ctx context.Context) error {
		ours := docker.Labelled(stackLabel(stack))
		containers, err := c.API.ContainerList(ctx, container.ListOptions{All: true, Filters: ours})
		if err != nil {
			return err
		}
		for _, found := range containers {
			left = append(left, "container "+displayName(found))
		}
		networks, err := c.API.NetworkList(ctx, network.ListOptions{Filters: ours})
		if err != nil {
			return err
		}
		for _, found := range networks {
			left = append(left, "network "+found.Name)
		}
		volumes, err := c.API.VolumeList(ctx, volume.ListOptions{Filters: ours})
		if err != nil {
			return err
		}
		for _, found := range volumes.Volumes {
			left = append(left, "volume "+found.Name)
		}
		return nil
	})
	return left, err
}
