package e2e

import (
	"fmt"
	"testing"
	"time"

	"devctl/test/poll"
)

// TestSpareWorkers fills the only worker of a stack. A spare starts before the next server needs it, keeps its data through a loss
// and an update, and stops when it is empty. Then it comes and goes with the load.
func TestSpareWorkers(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2espare", "198.18.57.0/24")
	s.withoutRedis(t)
	s.withOneMain(t)
	s.editSpec(t, "min: 2", "min: 1")
	s.must(t, "up", "--yes")
	var kib int
	if _, err := fmt.Sscanf(docker(t, "exec", node(t, s.healthy(t, 2), "worker-1").ID, "cat", "/proc/meminfo"), "MemTotal: %d", &kib); err != nil {
		t.Fatal(err)
	}
	s.must(t, "logs", "devctl-agent", "-n", "1")
	large := fmt.Sprintf("--memory=%dKiB", kib*2/3)

	s.must(t, "redis", "create", "first", large, "--timeout=10m")
	spare := node(t, s.healthy(t, 3), "worker-2")
	s.must(t, "redis", "create", "second", large, "--timeout=10m")
	poll.Until(t, "it takes a key", s.redisAnswers(t, "second", "OK", "SET", "greeting", "hello"))
	s.must(t, "exec", spare.Name, "--", "systemctl", "is-active", "app-second_redis-1.service")
	s.must(t, "logs", spare.Name, "-n", "1")
	s.healthy(t, 3)
	s.unchanged(t)
	s.must(t, "preview", "--detailed-exitcode")

	remove(t, spare.ID)
	s.healthy(t, 3, time.Now())
	kept := s.redisAnswers(t, "second", "hello", "GET", "greeting")
	poll.Until(t, "the data is there on the next machine", kept)

	spare = node(t, s.complete(t), spare.Name)
	s.editSpec(t, "[a, b, c]", "[a, d, c]") // this only replaces the spare
	s.must(t, "up", "--yes")
	if node(t, s.healthy(t, 3), spare.Name).ID == spare.ID {
		t.Error("up did not replace the outdated spare")
	}
	poll.Until(t, "the data is there after the update", kept)

	s.must(t, "redis", "delete", "first", "--yes")
	s.must(t, "redis", "delete", "second", "--yes")
	s.healthy(t, 2)
	poll.Until(t, "the spare is removed", func() error {
		if id := docker(t, "ps", "--all", "--quiet", "--filter", "name=devctl-"+s.name+"-"+spare.Name); id != "" {
			return fmt.Errorf("it has container %s", id)
		}
		return nil
	})
	s.step(t, "follow the load", func(t *testing.T, s *stack) { followLoad(t, s, kib) })
	s.finish(t)
	s.must(t, "destroy", "--yes", "--no-backup")
	if left := s.labelled(t); len(left) > 0 {
		t.Errorf("destroy left %v", left)
	}
}
