package e2e

import (
	"strings"
	"testing"

	"devctl/test/program"
)

const limited = `services:
  limited:
    build: ./limited
    healthcheck: {test: [CMD, 'true'], interval: 1h}
    mem_limit: 160m
    cpus: 0.5
    read_only: true
    working_dir: /not/in/the/image
  greedy:
    build: ./limited
    command: [sh, -c, 'tail /dev/zero; exec sleep infinity']
    healthcheck: {test: [CMD, 'true'], interval: 1h}
    mem_limit: 80m
`

// seeLimits checks what programs such as the JVM read to choose the size of their heap, with either version of cgroups.
// It also checks that they are the first that the kernel kills, and that a killed child process is reported.
func seeLimits(t *testing.T, s *stack) {
	s.write(t, "stacks/limited/Dockerfile", "FROM "+program.Shell(t)+"\nSTOPSIGNAL SIGKILL\nCMD [\"sleep\", \"infinity\"]\n")
	s.write(t, "stacks/team.yaml", limited)
	s.must(t, "up", "--yes")
	const script = `pwd; cat /proc/1/oom_score_adj; cd /sys/fs/cgroup
if [ -e memory.max ]; then cat memory.max cpu.max; else cat memory/memory.limit_in_bytes cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us; fi`
	for _, command := range []string{"exec", "run"} {
		got := strings.Join(strings.Fields(s.must(t, command, "limited", "--", "sh", "-ec", script).stdout), " ")
		if want := "/not/in/the/image 1000 167772160 50000 100000"; got != want {
			t.Errorf("%s prints %q, want %q", command, got, want)
		}
	}
	const killed = "killed at its memory limit of 80 MiB" // podman shares the limit, so there may be several kills
	s.awaitOutput(t, killed, "status")
	s.awaitOutput(t, killed, "logs", "greedy")
	s.awaitOutput(t, killed, "logs")
	s.awaitOutput(t, killed, "service", "show", "greedy")
}
