package localcloud

import (
	"context"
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
	action := "look for leftovers of stack " + stack
	containers, err := c.Containers(ctx, action, ofRole(stack, ""))
	if err != nil {
		return nil, err
	}
	networks, err := c.networksOf(ctx, stack)
	if err != nil {
		return nil, err
	}
	volumes, err := c.Volumes(ctx, action, ofRole(stack, ""))
	if err != nil {
		return nil, err
	}

	var left []string
	for _, found := range containers {
		left = append(left, "container "+displayName(found))
	}
	for _, found := range networks {
		left = append(left, "network "+found.Name)
	}
	for _, found := range volumes {
		left = append(left, "volume "+found.Name)
	}
	return left, nil
}
