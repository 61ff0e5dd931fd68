package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/test/poll"
)

// loseMostPrimaries restarts a data node, so that another one has two of the three primaries. Then it removes that one with its disks.
// The main nodes are paused meanwhile, or they would spread the primaries again. Redis can elect no successors, so the controllers must
// let both replicas take over.
func loseMostPrimaries(t *testing.T, s *stack) {
	before := s.healthy(t, s.nodeCount(t))
	first := before.Redis.Shards[0]
	restarted, lost := node(t, before, first.Primary.Node), node(t, before, first.Replicas[0].Node)
	var ledgers []*ledger
	var writers []*traffic
	for i, shard := range before.Redis.Shards {
		c := s.client(t)
		l := &ledger{c: c, prefix: shardKey(t, c, "takeover", shard.Primary.Address)}
		ledgers, writers = append(ledgers, l), append(writers, startTraffic(t, fmt.Sprint("the writer of shard ", i+1), l.set))
		writers[i].more(t, 40)
	}
	password := docker(t, "exec", restarted.ID, "cat", api.RedisAdminFile)
	var mains []string
	for _, n := range before.Nodes {
		if n.Role == api.RoleMain {
			mains = append(mains, n.ID)
		}
	}

	pause(t, mains...)
	docker(t, "restart", "-t", "60", restarted.ID)
	poll.Until(t, lost.Name+" has two primaries with complete replicas", func() error {
		var replicas []string
		for _, shard := range before.Redis.Shards {
			for _, m := range []api.ShardMember{shard.Primary, shard.Replicas[0]} {
				c := redis.NewClient(&redis.Options{Addr: m.Address, Username: api.RedisUserAdmin, Password: password})
				info := c.InfoMap(t.Context(), "replication").Val()["Replication"]
				if info["master_host"] == lost.Address && info["master_link_status"] == "up" &&
					c.ACLDryRun(t.Context(), api.RedisUserReplication, "PSYNC", "?", "-1").Val() == "OK" {
					replicas = append(replicas, m.Address)
				}
				c.Close()
			}
		}
		if len(replicas) != 2 {
			return fmt.Errorf("its complete replicas are %v", replicas)
		}
		return nil
	})
	remove(t, lost.ID)
	removed := time.Now()
	docker(t, append([]string{"unpause"}, mains...)...)

	s.writable(t, "both replicas take over")
	note(t, "all shards took writes %v after %s was removed", time.Since(removed).Round(100*time.Millisecond), lost.Name)
	after, c := s.healthy(t, s.nodeCount(t), removed), s.client(t)
	poll.Until(t, "all members forget the old primaries", func() error { return remembered(t, c, after) })
	for _, w := range writers {
		w.more(t, 20)
		w.end()
	}
	for _, l := range ledgers {
		l.check(t)
	}
	s.whole(t, before, lost.Name)
}
