package rehearsal

import (
	"fmt"
	"strings"
)

// fillBuffers makes the checkpointer larger than any process of the shop.
const fillBuffers = "CREATE TABLE ballast AS SELECT repeat('x', 1000) FROM generate_series(1, 50000); CHECKPOINT; DROP TABLE ballast"

// findRivals prints the databases and parts of devctl that the kernel would pick before the smallest process of a service.
const findRivals = `first=$(cat /proc/$(pgrep --oldest --exact podman-init)/oom_score)
for pid in $(pgrep --exact 'postgres|patroni|redis-server|haproxy|etcd|devctld'); do
	[ "$(cat /proc/$pid/oom_score 2>/dev/null || echo 0)" -lt "$first" ] || ps -o comm= -p $pid
done`

// runOutOfMemory lets the kernel choose a process as if the server had no memory left. It needs the step new-host.
func (s *guestShop) runOutOfMemory() {
	s.Check(s.sql(fillBuffers))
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
}
