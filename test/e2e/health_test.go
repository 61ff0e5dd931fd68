package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/poll"
	"devctl/units"
)

// sickFile has a check that needs the container's user, environment and working directory, and characters that systemd treats specially.
const sickFile = `services:
  sick:
    build:
      context: web
      dockerfile_inline: |
        FROM ${BASE}
        ENV RELEASE=first
    command: [sleep, infinity]
    stop_signal: KILL
    user: "1234"
    tmpfs: "/tmp:mode=1777"
    working_dir: /tmp
    healthcheck:
      test: 'set -e; test "$$(id -u)" = 1234; : "$${RELEASE:?}" 100%; if [ -e broken ]; then echo it is broken; exit 1; fi'
      interval: 1s
      timeout: 5s
      retries: 2
`

// healthChecksKeepRunning breaks the check of a service after the deploy of a new image, in each state of its node.
func healthChecksKeepRunning(t *testing.T, s *stack) {
	for _, release := range []string{"first", "second"} {
		s.write(t, "compose.yaml", strings.Replace(sickFile, "first", release, 1))
		s.must(t, "deploy")
	}
	st := s.complete(t)
	main := node(t, st, "main-1").ID
	worker := node(t, st, "worker-1").ID
	container := onWorker(t, worker, `podman ps --format '{{.Names}}' | grep ^app-sick-`)

	replacesBroken := func(t *testing.T) {
		t.Helper()
		onWorker(t, worker, `podman exec "$1" touch /tmp/broken`, container)
		poll.Until(t, "a new container passes its check", func() error {
			const script = `podman exec "$1" test ! -e /tmp/broken && systemctl is-active "$1" || true`
			if state := onWorker(t, worker, script, container); state != "active" {
				return errors.New("the broken one runs, or none")
			}
			return nil
		})
	}

	t.Run("after a reload of systemd", func(t *testing.T) {
		onWorker(t, worker, "systemctl daemon-reload")
		replacesBroken(t)
		if log := s.must(t, "logs", "sick").stdout; !strings.Contains(log, "the health check failed: exit status 1: it is broken") {
			t.Errorf("the log does not say why:\n%s", log)
		}
	})

	t.Run("with a new agent and without etcd", func(t *testing.T) {
		docker(t, "pause", main)
		defer docker(t, "unpause", main)
		onWorker(t, worker, `systemctl kill --signal=KILL "$1"`, units.AgentName)
		replacesBroken(t)
	})

	t.Run("one that cannot run is a condition", func(t *testing.T) {
		awaitStalled := func(want int) {
			s.waitStatus(t, fmt.Sprintf("%d checks have stalled", want), func(st api.Status) error {
				if len(st.Conditions.With(api.CodeCheckStalled)) != want {
					return fmt.Errorf("the problems are %q", st.Problems)
				}
				return nil
			})
		}
		file := units.Config(container+".service", units.HealthFile)
		onWorker(t, worker, `mv "$1" "$1.away"`, file)
		awaitStalled(1)
		onWorker(t, worker, `mv "$1.away" "$1"`, file)
		awaitStalled(0)
	})
}

// onWorker runs a script on a node, and returns its output.
func onWorker(t *testing.T, id, script string, args ...string) string {
	t.Helper()
	return strings.TrimSpace(docker(t, append([]string{"exec", id, "sh", "-ec", "exec 2>/dev/null; " + script, "sh"}, args...)...))
}
