package redisservers

import (
	"context"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// Resize sets the memory of a server, with the same checks as for a user's request.
func Resize(ctx context.Context, c kind.Controller, now kind.State, name string, memory int64) error {
	k, s := &keeper{Controller: c}, stateOf(now)
	one, err := s.servers.find(name)
	if err != nil {
		return err
	}
	return k.updateServer(ctx, s, &one, api.RedisServerRequest{Name: name, Memory: memory})
}
