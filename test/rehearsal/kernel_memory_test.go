package rehearsal

import (
	"fmt"
	"strings"
)

// fillBuffers and checkpoint make the checkpointer larger than any process of the shop. The owner of a database may not
// ask for a checkpoint, but the signal does.
const (
	fillBuffers = "CREATE TABLE ballast (t text); INSERT INTO ballast SELECT repeat('x', 1000) FROM generate_series(1, 50000)"
	checkpoint  = "pkill --signal INT --full '^postgres: .*checkpointer'"
)

// findRivals prints the databases and parts of devctl that the kernel would pick before the shop.
const findRivals = `first=$(cat /proc/$(pgrep --oldest --exact app)/oom_score)
for pid in $(pgrep --exact 'postgres|patroni|redis-server|haproxy|etcd|devctld'); do
	[ "$(cat /proc/$pid/oom_score 2>/dev/null || echo 0)" -lt "$first" ] || ps -o comm= -p $pid
done`

// runOutOfMemory lets the kernel choose a process as if the server had no memory left.
func (s *guestShop) runOutOfMemory() {
	s.Check(s.sql(fillBuffers))
	s.Sh(s.server, checkpoint)
	s.Check(wantText(s.Sh(s.server, findRivals), nil, ""))

	const findPostgres = "pgrep --oldest --exact postgres"
	before := s.Sh(s.server, findPostgres)
	s.Sh(s.server, "echo f >/proc/sysrq-trigger")
	s.Until("the kill of a service", func() error {
		killed, err := s.server.Sh("dmesg | grep 'Killed process'")
		if err == nil && !strings.HasSuffix(strings.TrimSpace(killed), "oom_score_adj:1000") {
			s.T.Fatalf("the kernel has not picked a service: %s", killed)
		}
		if err != nil {
			return fmt.Errorf("read the kernel's log: %w", err)
		}
		return nil
	})

	s.waitHealthy()
	s.Check(wantText(s.Sh(s.server, findPostgres), nil, before))
	s.Check(s.sql("DROP TABLE ballast"))
}

// growRedis gives a running Redis server more memory, and then a value that its old limit had no room for.
func (s *guestShop) growRedis() {
	const findRedis = "pgrep --oldest --exact redis-server"
	s.must("redis", "create", "cache", "--timeout", emulatedWait.String())
	s.waitHealthy()
	before := s.Sh(s.server, findRedis)

	s.must("redis", "update", "cache", "--memory", "256MiB", "--timeout", emulatedWait.String())
	s.Devctl("-s", "prod", "redis", "send", "--to", "cache", "SETRANGE", "large", "150000000", "x")
	s.Check(wantText(s.Sh(s.server, findRedis), nil, before))

	s.Devctl("-s", "prod", "redis", "send", "--to", "cache", "DEL", "large")
	s.must("redis", "delete", "cache")
}
