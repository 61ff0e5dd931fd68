package controller

import (
	"context"

	"devctl/api"
)

// usersWithAccess returns which users have access now.
func (c *controller) usersWithAccess(ctx context.Context) ([]api.Access, error) {
	all, err := c.granted(ctx)
	out := make([]api.Access, len(all))
	for i, p := range all {
		out[i] = p.Access
	}
	return out, err
}
