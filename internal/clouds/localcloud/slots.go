package localcloud

import (
	"context"

	"devctl/api"
)

// Slots are the machines of a stack whose supervisor creates a new one for each that is removed.
type Slots struct{ Stack string }

// Machine returns the ID of a node's container, or "" if it has none.
func (s Slots) Machine(ctx context.Context, node api.Identity) (id, state string, err error) {
	nodes, err := fromCloud(func(c *Cloud) ([]Node, error) { return c.Nodes(ctx, s.Stack, node.Role) })
	for _, n := range nodes {
		if n.Name == node.Name {
			return n.ID, map[bool]string{true: "running", false: "stopped"}[n.Running], nil
		}
	}
	return "", "", err
}

// Replace shuts down a main or data node, and removes its container.
func (s Slots) Replace(ctx context.Context, machine string) error {
	c, err := Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	release, err := c.hold(ctx, s.Stack) // it would start the stopped container again
	if err != nil {
		return err
	}
	defer release()
	return c.retire(ctx, api.Identity{Name: machine}, machine)
}
