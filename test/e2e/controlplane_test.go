package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/test/poll"
)

// loseControlPlane stops every etcd and every controller. Connected clients and new clients must not notice it.
// Afterwards everything must be as before.
func loseControlPlane(t *testing.T, s *stack, before api.Status) (replaced string) {
	started := s.startedOn(t, api.RoleWorker, api.RoleData)
	resident := startTraffic(t, "a client that stays connected", settingAndGetting(s.strict(t), "resident-"))
	newcomers := startTraffic(t, "new clients", s.arriving(t))

	// The supervisor would restart stopped mains, so they keep running. Two of them run without etcd and the
	// controller, so they refuse calls. The third is paused, so calls to it hang.
	services := []string{"devctl-controller.service", "etcd.service"}
	on := func(name string, args ...string) {
		docker(t, append([]string{"exec", node(t, before, name).ID, "systemctl"}, append(args, services...)...)...)
	}
	pause(t, node(t, before, "main-1").ID)
	on("main-2", "stop")
	on("main-3", "stop")
	time.Sleep(outage()) // the fault
	if r := s.run(t, "status"); r.code != 1 || !strings.Contains(r.stderr, "next: ") {
		t.Errorf("status without a control plane: exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
	docker(t, "unpause", node(t, before, "main-1").ID)
	on("main-2", "start", "--no-block")
	on("main-3", "start", "--no-block")
	s.asItWas(t, before, started)
	resident.faultless(t)
	newcomers.faultless(t)
	return ""
}

// outage returns for how long a stack has no main nodes: at least twice as long as a lease lasts.
func outage() time.Duration {
	if soaking() {
		return max(20*time.Second, min(*soakFor, 10*time.Minute))
	}
	return 20 * time.Second
}

// restartPrimary restarts a primary while etcd has no quorum, and then the replica that has taken over.
func restartPrimary(t *testing.T, s *stack, before api.Status) (replaced string) {
	etcd := func(action ...string) {
		for _, name := range []string{"main-1", "main-2"} {
			docker(t, slices.Concat([]string{"exec", node(t, before, name).ID, "systemctl"}, action, []string{"etcd"})...)
		}
	}
	etcd("stop")
	shard := before.Redis.Shards[0]
	handOver(t, node(t, before, shard.Primary.Node))
	handOver(t, node(t, before, shard.Replicas[0].Node))
	etcd("start", "--no-block")
	s.healthy(t, 8, time.Now())
	return ""
}

// handOver restarts the first shard's primary on its node. Before it stops, a replica must take over. Afterwards, it must be a
// replica that could take over again.
func handOver(t *testing.T, n api.NodeStatus) {
	t.Helper()
	journal := func() string {
		docker(t, "exec", n.ID, "journalctl", "--sync")
		return docker(t, "exec", n.ID, "journalctl", "--unit=redis-1", "--output=cat")
	}
	before := journal()
	docker(t, "exec", n.ID, "systemctl", "restart", "redis-1")
	if log := strings.TrimPrefix(journal(), before); strings.Count(log, "handed over") != 1 {
		t.Fatalf("the primary on %s has not handed over once:\n%s", n.Name, log)
	}
	c := redis.NewClient(&redis.Options{
		Addr: fmt.Sprintf("%s:%d", n.Address, api.RedisPort(1)), Username: api.RedisUserAdmin, Password: docker(t, "exec", n.ID, "cat", api.RedisAdminFile),
	})
	defer c.Close()
	poll.Until(t, n.Name+" has a complete copy again", func() error {
		link := c.InfoMap(t.Context(), "replication").Item("Replication", "master_link_status")
		serves, err := c.ACLDryRun(t.Context(), api.RedisUserReplication, "PSYNC", "?", "-1").Result()
		if link != "up" || serves != "OK" {
			return fmt.Errorf("its link is %q; may it serve copies? %s %v", link, serves, err)
		}
		return nil
	})
}

// arriving returns an operation of new clients. Each one connects through the virtual IP, writes a key, reads it back,
// and disconnects.
func (s *stack) arriving(t *testing.T) func(context.Context, int) error {
	t.Helper()
	options := s.client(t, patient).Options()
	next := time.NewTicker(100 * time.Millisecond) // ten a second
	t.Cleanup(next.Stop)
	return func(ctx context.Context, i int) error {
		<-next.C
		c := redis.NewClusterClient(options)
		defer c.Close()
		for range 3 { // on a busy machine the endpoint may move and move back; each move resets one connection
			if _, err := c.MasterForKey(ctx, "new"); err == nil {
				break
			}
			time.Sleep(300 * time.Millisecond) // as a client backs off
		}
		return settingAndGetting(c, "new-")(ctx, i)
	}
}
