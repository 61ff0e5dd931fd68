package rediscluster

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/internal/redis/cluster"
)

var commands = []kind.Command{
	{Use: "yield", Help: "let a replica take over from a Redis that stops (data nodes)", Run: yield},
	{Use: "mend", Help: "let a Redis start again that has failed (data nodes)", Run: mend},
	{Use: forwardCommand + " ADDRESS", Help: "lead the ports that Redis announces to its members (data nodes)", Run: forward},
}

// yieldTimeout is how long a Redis that has to stop may look for a replica that takes over. After that it stops anyway,
// and the others detect its failure. On a busy machine, the first election may fail.
const yieldTimeout = 10 * time.Second

// yield runs before a Redis of this node is stopped normally. The reason may be a shutdown, a new configuration, or
// another node that now has its work. If it is a primary, a replica takes over first.
func yield(ctx context.Context, c kind.Call) error {
	n, err := c.Node()
	if err != nil {
		return err
	}
	shard, err := shardOf(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, yieldTimeout)
	defer cancel()
	password, err := os.ReadFile(api.RedisAdminFile) // the agent stores it there, because etcd may not respond
	if err != nil {
		return fmt.Errorf("read the password of Redis' admin: %w", err)
	}
	address := kind.HostPort(n.Address, api.RedisPort(shard))
	heir, err := cluster.Yield(ctx, address, redis.Credentials{User: api.RedisUserAdmin, Password: string(password)})
	if err == nil && heir != "" {
		c.Log.Info("handed over", "shard", shard, "to", heir)
	}
	return err
}

// shardOf reads from the environment of a Redis member which shard it belongs to.
func shardOf(c kind.Call) (int, error) {
	shard, err := strconv.Atoi(c.Getenv(cluster.KeyShard))
	if err != nil {
		return 0, fmt.Errorf("%s is not a shard number: %w", cluster.KeyShard, err)
	}
	return shard, nil
}

// mend prepares the next start of a member of this node that has failed.
func mend(_ context.Context, c kind.Call) error {
	if !c.UnitFailed() {
		return nil
	}
	shard, err := shardOf(c)
	if err != nil {
		return err
	}
	folder := cluster.DataFolder(shard)
	if err := cluster.MendShardIDs(folder); err != nil {
		c.Log.Warn("cannot repair the shard IDs in nodes.conf", "error", err)
	}
	return redis.RepairAfterExit(folder, c.Getenv("EXIT_STATUS"), c.Log)
}
