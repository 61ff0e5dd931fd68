package cluster

import (
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/size"
)

// TestReplacedFasterThanDetected replaces the nodes of a real cluster one by one. Each node loses all its members and
// their disks, and gets them back at the same addresses before the other members notice. No key may be lost, and the
// status must not be ok in between.
func TestReplacedFasterThanDetected(t *testing.T) {
	size.Long(t, "three nodes are replaced one by one")
	t.Parallel()
	c, status := formed(t, api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000})
	app := c.app()
	for _, node := range []string{"data-1", "data-2", "data-3"} {
		held := 0
		for _, primary := range primaries(status) {
			if primary == node {
				held++
			}
		}
		if held != 1 {
			t.Errorf("before it is replaced %s has %d primaries, want 1: %v", node, held, primaries(status))
		}
		start := time.Now()
		for _, m := range c.members {
			if m.Node == node {
				s := c.servers[m.Address]
				s.kill()
				s.wipe()
				s.start()
			}
		}
		if status, _ = c.reconcile(); len(status.Problems) == 0 {
			t.Errorf("just after %s was replaced the cluster is taken for whole: %+v", node, status)
		}
		status = c.settle()
		t.Logf("%s was replaced in %v", node, time.Since(start).Round(time.Millisecond))
		for _, m := range c.members {
			text, err := c.servers[m.Address].as(adminCreds).ClusterNodes(t.Context()).Result()
			// Members that meet again are listed twice for a moment, once as a handshake.
			if known := strings.Count(text, "\n") - strings.Count(text, "handshake"); err != nil || known != len(c.members) {
				t.Errorf("%s knows others than the %d members: %v\n%s", m, len(c.members), err, text)
			}
		}
		allReadable(t, app)
	}
}

// TestVoterRestartsBesideReplacement replaces the node of a primary while another node is down. When that node is back,
// its Redis connects to the old primary's address and takes the epoch of the empty member there for the primary's. Then
// it rejects the replica that has the keys, at every election.
func TestVoterRestartsBesideReplacement(t *testing.T) {
	size.Long(t, "two nodes fail, and the cluster recovers")
	t.Parallel()
	c, status := formed(t, api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000})
	app := c.app()
	lost := status.Shards[0]
	each := func(do func(m Member, s *server)) {
		for _, m := range c.members {
			do(m, c.servers[m.Address])
		}
	}
	voter := func(m Member) bool { return m.Node != lost.Primary.Node && m.Node != lost.Replicas[0].Node }
	each(func(m Member, s *server) {
		if voter(m) {
			s.kill()
		}
	})
	each(func(m Member, s *server) {
		if m.Node == lost.Primary.Node {
			s.kill()
			s.wipe()
			s.start()
			if err := s.as(adminCreds).Do(t.Context(), "CLUSTER", "SET-CONFIG-EPOCH", 100+m.Shard).Err(); err != nil {
				t.Fatal(err) // a new member also gets a high epoch when it meets another one, but not always
			}
		}
	})
	each(func(m Member, s *server) {
		if voter(m) {
			s.start()
		}
	})
	c.settle()
	allReadable(t, app)
}
