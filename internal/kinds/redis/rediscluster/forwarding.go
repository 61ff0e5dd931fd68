package rediscluster

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"devctl/api"
	"devctl/internal/base/child"
	"devctl/internal/base/dial"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/internal/redis/cluster"
)

const (
	forwardCommand = "forward-redis"
	// forwardInterval is how often an agent checks the rules that work, or loads those that do not.
	forwardInterval = 5 * time.Second
)

// forwarding keeps the rules of cluster.ForwardingRules on a node.
type forwarding struct {
	worked   time.Time
	launched time.Time
}

// ensure reports whether the node forwards the announced ports to the running member of a shard. If not, it starts a
// unit that loads the rules, because the agent may not change the firewall.
func (f *forwarding) ensure(ctx context.Context, node kind.Node, shard int) bool {
	if time.Since(f.worked) < forwardInterval {
		return true
	}
	conn, err := dial.Timeout(ctx, kind.HostPort(node.Address, api.RedisMemberPorts(shard).First), redis.AnswerTimeout)
	if err == nil {
		_ = conn.Close()
		f.worked = time.Now()
		return true
	}

	if time.Since(f.launched) > forwardInterval {
		f.launched = time.Now()
		node.Log.Info("loading the rules for the ports that Redis members announce", "reason", err)
		if err := node.Launch(ctx, "devctl-"+forwardCommand+".service", api.Daemon, forwardCommand, node.Address); err != nil {
			node.Log.Warn("cannot load the rules for the ports of Redis", "error", err)
		}
	}
	return false
}

// forward loads the rules for the node with the address in its argument.
func forward(ctx context.Context, c kind.Call) error {
	address, err := netip.ParseAddr(c.Args[0])
	if err != nil {
		return fmt.Errorf("read the node's address: %w", err)
	}
	if err := child.Feed(ctx, cluster.ForwardingRules(address), "nft", "-f", "-"); err != nil {
		return fmt.Errorf("forward the ports of Redis: %w", err)
	}
	return nil
}
