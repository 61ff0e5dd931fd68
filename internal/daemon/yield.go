package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"time"

	"devctl/internal/api"
	"devctl/internal/redis"
)

// yieldTimeout is how long a Redis that has to stop may look for a replica that takes over. After that it stops anyway,
// and the others detect its failure.
const yieldTimeout = 5 * time.Second

// yield runs before a Redis of this node is stopped normally. The reason may be a shutdown, a new configuration, or
// another node that now has its work. If it is a primary, a replica takes over first.
func yield(ctx context.Context, get getter, log *slog.Logger) error {
	n, err := parseNode(get)
	if err != nil {
		return err
	}
	shard, err := shardOf(get)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, yieldTimeout)
	defer cancel()
	password, err := os.ReadFile(api.RedisAdminFile) // the agent stores it there, because etcd may not respond
	if err != nil {
		return fmt.Errorf("read the password of Redis' admin: %w", err)
	}
	address := net.JoinHostPort(n.Identity.Address, strconv.Itoa(api.RedisPort(shard)))
	heir, err := redis.Yield(ctx, address, redis.Credentials{User: api.RedisUserAdmin, Password: string(password)})
	if err == nil && heir != "" {
		log.Info("handed over", "shard", shard, "to", heir)
	}
	return err
}

// shardOf reads from the environment of a Redis member which shard it belongs to.
func shardOf(get getter) (int, error) {
	shard, err := strconv.Atoi(get(redis.KeyShard))
	if err != nil {
		return 0, fmt.Errorf("%s is not a shard number: %w", redis.KeyShard, err)
	}
	return shard, nil
}
