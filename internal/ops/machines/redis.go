package machines

import (
	"context"
	"fmt"

	"devctl/api"
	"devctl/internal/ops"
)

// serversNeeding describes the Redis servers whose copies on other nodes cannot take over from this node yet.
func serversNeeding(ctx context.Context, c ops.Servers, node api.Identity) (problems []string, err error) {
	if node.Role == api.RoleMain && !node.Works {
		return nil, nil
	}
	servers, err := c.ServersNeeding(ctx, node.Name)
	for _, server := range servers {
		problems = append(problems, fmt.Sprintf("Redis server %s needs %s: %s", server.Name, node.Name, server.Problem))
	}
	return problems, err
}
