package api

import (
	"context"
	"net/http"
)

// PathRedisPrimary is where a Redis server gets another primary.
const PathRedisPrimary = "/v1/redis/primary" // PUT SwitchoverRequest → nothing

// SwitchoverRedis makes a replica the primary. It returns when the Sentinels name it.
func (c *Client) SwitchoverRedis(ctx context.Context, req SwitchoverRequest) error {
	return wrap("switch the primary of "+req.Name, c.call(ctx, http.MethodPut, PathRedisPrimary, req, &struct{}{}))
}
