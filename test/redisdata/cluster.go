package redisdata

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"
)

// AskForSlots makes a cluster client learn the shards from CLUSTER SLOTS, as docs/guides/clients.md advises. Call it after
// the other options are set.
func AskForSlots(t *testing.T, o *redis.ClusterOptions) {
	endpoint := redis.NewClient(&redis.Options{
		Addr: o.Addrs[0], Username: o.Username, Password: o.Password, TLSConfig: o.TLSConfig, Dialer: o.Dialer,
		DialTimeout: o.DialTimeout, ReadTimeout: o.ReadTimeout,
	})
	t.Cleanup(func() { _ = endpoint.Close() })
	o.ClusterSlots = func(ctx context.Context) ([]redis.ClusterSlot, error) {
		//lint:ignore SA1019 CLUSTER SHARDS also lists failed members, at the address of their primary
		return endpoint.ClusterSlots(ctx).Result()
	}
}
