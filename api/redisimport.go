package api

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// Paths of the controller's API for the data of a Redis server, and of the Redis Cluster.
const (
	PathRedisUsage    = "/v1/redis/usage"    // GET ?name=NAME → RedisUsage
	PathRedisImport   = "/v1/redis/import"   // POST ?name=NAME a Redis file → nothing
	PathClusterUsage  = "/v1/cluster/usage"  // GET → RedisUsage
	PathClusterImport = "/v1/cluster/import" // POST a Redis file → nothing
)

// RedisUsage describes the present data of a Redis server, or of the Redis Cluster.
type RedisUsage struct {
	Keys   int64 `json:"keys"`
	Memory int64 `json:"memory"`         // maximum size of the data, in bytes
	Used   int64 `json:"used,omitempty"` // bytes of Memory
}

// RedisUsage asks a Redis server, or the Redis Cluster if server is empty.
func (c *Client) RedisUsage(ctx context.Context, server string) (RedisUsage, error) {
	path := redisPath(server, PathRedisUsage, PathClusterUsage)
	return c.ask[RedisUsage](ctx, "count the keys", http.MethodGet, path, nil)
}

// ImportRedis writes the keys and functions of a Redis file into a server, or into the Redis Cluster if server is empty.
// They replace those with the same names, after the controllers have saved the present keys with a Drop. open is as for Keys.
func (c *Client) ImportRedis(ctx context.Context, server string, open func() (io.ReadCloser, error)) error {
	path := redisPath(server, PathRedisImport, PathClusterImport)
	return wrap("write the keys", c.upload(ctx, path, open))
}

// OverwriteRedis is ImportRedis without saving the present keys.
func (c *Client) OverwriteRedis(ctx context.Context, server string, open func() (io.ReadCloser, error)) error {
	path, _, _ := strings.Cut(redisPath(server, PathRedisImport, PathClusterImport), "?")
	query := url.Values{"name": {server}, "save": {"false"}}
	return wrap("write the keys", c.upload(ctx, path+"?"+query.Encode(), open))
}

func redisPath(server, ofServer, ofCluster string) string {
	if server == "" {
		return ofCluster
	}
	return ofServer + "?name=" + url.QueryEscape(server)
}
