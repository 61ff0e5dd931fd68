package e2e

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"devctl/test/poll"
	"devctl/test/program"
)

// redisUser takes an image and devctl's keys. The task must connect at its first try.
const redisUser = `services:
  client:
    image: %s
    command: sleep infinity
    stop_signal: SIGKILL
    healthcheck: {test: [CMD, 'true'], interval: 1h}
    depends_on: {warm: {condition: service_completed_successfully}}
    x-devctl: {%s}
  warm:
    image: %[1]s
    command: [sh, -c, '[ -z "$$REDIS_URL" ] || redis-cli -u "$$REDIS_URL" PING | grep PONG']
    restart: "no"
    x-devctl: {%[2]s}
`

var connectionLost = regexp.MustCompile(`I/O error|Server closed the connection|Connection reset`)

// hasGreeting reads a key through a service's REDIS_URL.
func (s *stack) hasGreeting(t *testing.T, service, want string) {
	t.Helper()
	got := s.must(t, "exec", service, "--", "sh", "-c", `redis-cli -u "$REDIS_URL" GET greeting`).stdout
	if got != want+"\n" {
		t.Errorf("%s reads %q, want %q", service, got, want)
	}
}

// redisLine replaces the services of a stack that requires TLS with one that names a Redis server.
func redisLine(t *testing.T, s *stack) {
	image := program.Shell(t, "redis-server", "redis-cli")
	name := func(t *testing.T, line string) { s.write(t, "stacks/team.yaml", fmt.Sprintf(redisUser, image, line)) }
	name(t, "redis: cache")
	s.must(t, "deploy")
	s.must(t, "redis", "send", "--to", "cache", "SET", "greeting", "hello")

	t.Run("the data of Redis outlives its line", func(t *testing.T) {
		url := strings.TrimSpace(s.must(t, "exec", "client", "--", "printenv", "REDIS_URL").stdout)
		s.refusesWith(t, "uses it", "redis", "delete", "cache", "--yes")
		name(t, "redis: {name: cache, engine: valkey}")
		s.refusesWith(t, "devctl up", "deploy")
		name(t, "")
		if out := s.must(t, "preview").stdout; !strings.Contains(out, "client no longer gets Redis server cache") {
			t.Errorf("the preview does not warn:\n%s", out)
		}
		s.must(t, "deploy")
		s.must(t, "exec", "client", "--", "sh", "-c", `[ -z "$REDIS_URL" ]`)
		poll.Until(t, "the server requires TLS from services too", func() error {
			r := s.run(t, "exec", "client", "--", "redis-cli", "-u", url, "PING")
			if !connectionLost.MatchString(r.stderr) {
				return fmt.Errorf("got %+v", r)
			}
			return nil
		})
		name(t, "redis: cache")
		s.must(t, "deploy")
		s.hasGreeting(t, "client", "hello")
	})
	t.Run("an environment has its own Redis", func(t *testing.T) {
		s.must(t, "deploy", "--as", "pr1")
		s.hasGreeting(t, "pr1-client", "")
		s.must(t, "env", "rm", "pr1", "--yes")
		var servers []struct{ Name string }
		err := json.Unmarshal([]byte(s.must(t, "redis", "list", "-o", "json").stdout), &servers)
		if err != nil || len(servers) != 1 || servers[0].Name != "cache" {
			t.Errorf("the stack has the servers %v: %v", servers, err)
		}
	})
}
