package backups

import (
	"context"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/ops"
)

// holdsKeys reports whether a stack has a Redis Cluster, or a Redis server that belongs into backups.
func holdsKeys(st api.Status, now api.Assigned) bool {
	return len(st.Redis.Shards)+len(partsWithKeys(now)) > 0
}

// SaveKeysFirst is SaveFirst for a Redis server that may have keys.
func SaveKeysFirst(ctx context.Context, s ops.Stack, server api.RedisServer) error {
	if len(api.Saved([]api.RedisServer{server})) == 0 {
		return nil
	}
	part := backup.ServerPart.Named(server.Name)
	usage, err := ops.Ask(ctx, func(ctx context.Context) (api.RedisUsage, error) { return s.API.RedisUsage(ctx, server.Name) })
	if err != nil || usage.Keys == 0 {
		return refuseDeletion(ctx, part, err)
	}
	return SaveFirst(ctx, s, part)
}
