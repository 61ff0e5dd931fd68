package redisservers

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
)

// TestSwitchoverAfterAFailover plans switchovers while the leader has yet to store that the second member has taken over.
func TestSwitchoverAfterAFailover(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	p.send(t, 2, "CONFIG", "SET", "repl-diskless-sync-delay", "0")
	p.send(t, 1, "REPLICAOF", p.host, p.ports[2])

	config := filepath.Join(t.TempDir(), "sentinel.conf")
	text := fmt.Sprintf("port %d\nbind %s\nuser manager on >%s +@all\nsentinel monitor cache %[2]s %[4]s 1\n",
		api.SentinelPort, p.host, managerPassword, p.ports[2])
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	watcher := program.Start(t, program.RedisServer(t), config, "--sentinel", "--protected-mode", "no")
	p.Assignments = append(p.Assignments, api.Assignment{Node: "worker-1", Unit: "sentinel", Service: api.ServiceSentinel})
	p.Units["worker-1"]["sentinel"] = api.UnitStatus{Active: "active"}

	s := stateOf(p.State)
	cache := s.servers.All[0].RedisServer
	for number := 1; number <= 2; number++ {
		node := fmt.Sprint("worker-", number)
		poll.Until(t, "a switchover to "+node+" starts at the second member", func() error {
			move, err := s.planSwitchover(t.Context(), cache, node)
			if err == nil && (move.From != p.address(2) || move.To != p.address(number)) {
				t.Fatalf("the switchover to %s goes from %s to %s", node, move.From, move.To)
			}
			return err
		})
	}

	program.Kill(watcher)
	if _, err := s.planSwitchover(t.Context(), cache, "worker-1"); err == nil || !strings.Contains(err.Error(), "most Sentinels") {
		t.Errorf("without a Sentinel, the stored primary must not count: %v", err)
	}
}
