package clitest

import (
	"context"
	"slices"

	"devctl/api"
)

func (c *fakeCluster) SwitchoverRedis(_ context.Context, req api.SwitchoverRequest) error {
	if c.Refuse != nil {
		return c.Refuse
	}
	for i := range c.Servers {
		server := &c.Servers[i]
		if at := slices.Index(server.ReplicaNodes, req.Node); server.Name == req.Name && at >= 0 {
			server.Node, server.ReplicaNodes[at] = req.Node, server.Node
		}
	}
	return nil
}
