package cluster

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

// TestChangeToValkey gives one member after the other Valkey. The last one first needs a copy that Redis cannot read.
func TestChangeToValkey(t *testing.T) {
	size.Long(t, "each member restarts twice")
	t.Parallel()
	c := &testCluster{t: t, root: t.TempDir(), servers: map[string]*server{}}
	c.spec = api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000, Engine: api.EngineRedis}
	places := ring(program.Loopback())
	for _, p := range places {
		c.add(p.node, p.zone, p.address, p.shard)
	}
	c.settle()
	app := c.app()
	write(t, app)
	c.spec.Engine = api.EngineValkey
	for i, p := range places {
		old := c.servers[c.members[i].Address]
		ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
		_, err := Yield(ctx, old.address, adminCreds)
		cancel()
		if err != nil {
			t.Fatal(err)
		}
		old.kill()
		if i == len(places)-1 {
			strand(t, c, old)
		}
		c.servers[old.address] = newServer(t, c.root, c.spec, p.shard, p.node, p.address)
		c.servers[old.address].start()
		c.settle()
		allReadable(t, app)
	}
	for _, s := range c.servers { // what they wrote next to Redis must load too
		poll.Until(t, "the copy is on disk", func() error {
			if now, err := s.monitor(); now.Copy != api.CopyDisk {
				return fmt.Errorf("it is in %s: %w", now.Copy, err)
			}
			return nil
		})
	}
	for _, s := range c.servers {
		s.kill()
	}
	for _, s := range c.servers {
		s.start()
	}
	c.settle()
	allReadable(t, app)
}

// strand runs a replica with Redis until it has failed to copy a primary with Valkey.
func strand(t *testing.T, c *testCluster, s *server) {
	s.start()
	poll.Until(t, "it reports that it has no copy", func() error {
		c.reconcile()
		log, _ := os.ReadFile(s.log)
		now, err := s.monitor()
		if !strings.Contains(string(log), "RDB format version 11") || now.LinkUp || now.Copy != api.CopyNone {
			return fmt.Errorf("it reports %+v: %w", now, err)
		}
		return nil
	})
	s.kill()
}
