package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/test/poll"
	"devctl/test/program"
)

// frameworks takes the base of the image, and what follows the line for PostgreSQL. The task must connect at its first try.
const frameworks = `services:
  web: &web
    build: {context: clients, args: {BASE: %s}}
    command: sleep infinity
    init: true
    depends_on: {migrate: {condition: service_completed_successfully}}
    x-devctl: {postgres: shop%s}
  migrate:
    <<: *web
    command: [sh, -c, '[ -z "$$REDIS_URL" ] || python3 clients.py']
    restart: "no"
    depends_on: {}
`

// frameworkClients has the clients of each command. Each prints its name, and true if it works. For PostgreSQL, that
// includes encryption.
var frameworkClients = map[string][]string{
	nodeClients:          {"pg", "pg-variables", "pg-older", "knex", "sequelize", "ioredis", "public-site"},
	"python3 clients.py": {"django", "redis-py"},
	"ruby clients.rb":    {"activerecord", "redis-rb"},
	"./pgx":              {"pgx", "pgx-variables"},
	"java -cp /usr/share/java/postgresql.jar Clients.java": {"jdbc"},
}

const nodeClients = "node --use-openssl-ca clients.js"

// connects runs clients in a service, with `exec` or `run`.
func (s *stack) connects(t *testing.T, how, service, command string) {
	t.Helper()
	r := s.run(t, append([]string{how, service, "--"}, strings.Fields(command)...)...)
	for _, client := range frameworkClients[command] {
		if !slices.Contains(strings.Split(r.stdout, "\n"), client+" true") {
			t.Errorf("%s does not work with %s %s:\n%s%s", client, how, service, r.stdout, r.stderr)
		}
	}
}

func (s *stack) allConnect(t *testing.T) {
	t.Helper()
	for command := range frameworkClients {
		s.connects(t, "exec", "web", command)
	}
}

// hasGreeting reads a key through a service's REDIS_URL.
func (s *stack) hasGreeting(t *testing.T, service, want string) {
	t.Helper()
	if got := s.must(t, "exec", service, "--", "ruby", "-rredis", "-e", `print Redis.new.get("greeting")`).stdout; got != want {
		t.Errorf("%s reads %q, want %q", service, got, want)
	}
}

// refusesWith checks that a command fails with a text.
func (s *stack) refusesWith(t *testing.T, want string, args ...string) {
	t.Helper()
	if r := s.run(t, args...); r.code == 0 || !strings.Contains(r.stdout+r.stderr, want) {
		t.Errorf("%v: exit %d, want an error with %q:\n%s%s", args, r.code, want, r.stdout, r.stderr)
	}
}

// TestDatabaseClients runs real clients with only the variables that their service gets.
func TestDatabaseClients(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2eclients", "198.18.115.0/24")
	s.small(t)
	s.editSpec(t, "config:\n", "config:\n  devctl:postgres: {}\n")
	s.editSpec(t, "devctl:endpoint:\n", "devctl:endpoint:\n    tls: required\n") // as on a cloud
	folder := filepath.Join(s.dir, "clients")
	if err := os.CopyFS(folder, os.DirFS("testdata/clients")); err != nil {
		t.Fatal(err)
	}
	program.Must(t, "npm", "ci", "--prefix", folder, "--ignore-scripts", "--no-audit", "--prefer-offline")
	compile(t, filepath.Join(folder, "pgx"), "./testdata/clients")
	s.must(t, "up", "--yes") // builds the base
	s.editSpec(t, "config:\n", "config:\n  devctl:services: [../compose.yaml]\n")
	base := newestImage(t, "localhost/devctl/base")
	name := func(t *testing.T, line string) { s.write(t, "compose.yaml", fmt.Sprintf(frameworks, base, line)) }
	name(t, ", redis: cache")
	note(t, "%s", s.must(t, "preview").stdout)
	s.must(t, "deploy")
	s.must(t, "redis", "send", "--to", "cache", "SET", "greeting", "hello")

	t.Run("all clients connect", func(t *testing.T) {
		s.allConnect(t)
		s.connects(t, "run", "migrate", nodeClients)
		s.must(t, "preview", "--detailed-exitcode")
	})
	t.Run("the data of Redis outlives its line", func(t *testing.T) {
		url := strings.TrimSpace(s.must(t, "exec", "web", "--", "printenv", "REDIS_URL").stdout)
		s.refusesWith(t, "uses it", "redis", "delete", "cache", "--yes")
		name(t, ", redis: {name: cache, engine: valkey}")
		s.refusesWith(t, "devctl up", "deploy")
		name(t, "")
		if out := s.must(t, "preview").stdout; !strings.Contains(out, "web no longer gets Redis server cache") {
			t.Errorf("the preview does not warn:\n%s", out)
		}
		s.must(t, "deploy")
		s.must(t, "exec", "web", "--", "sh", "-c", `[ -z "$REDIS_URL" ]`)
		poll.Until(t, "the server requires TLS from services too", func() error {
			r := s.run(t, "exec", "web", "--", "env", "REDIS_URL="+url, "ruby", "-rredis", "-e", "Redis.new.ping")
			if !strings.Contains(r.stderr, "Redis::ConnectionError") {
				return fmt.Errorf("got %+v", r)
			}
			return nil
		})
		name(t, ", redis: cache")
		s.must(t, "deploy")
		s.hasGreeting(t, "web", "hello")
	})
	t.Run("an environment has its own Redis", func(t *testing.T) {
		s.must(t, "deploy", "--as", "pr1")
		s.hasGreeting(t, "pr1-web", "")
		s.must(t, "env", "rm", "pr1", "--yes")
		var servers []struct{ Name string }
		err := json.Unmarshal([]byte(s.must(t, "redis", "list", "-o", "json").stdout), &servers)
		if err != nil || len(servers) != 1 || servers[0].Name != "cache" {
			t.Errorf("the stack has the servers %v: %v", servers, err)
		}
	})
	t.Run("after recover", func(t *testing.T) {
		s.must(t, "destroy", "--yes")
		s.must(t, "recover", "--yes")
		s.allConnect(t)
		s.hasGreeting(t, "web", "hello")
	})
	t.Run("after ca rotate", func(t *testing.T) {
		s.must(t, "ca", "rotate", "--yes")
		s.connects(t, "exec", "web", nodeClients)
		s.must(t, "ca", "rotate", "--finish", "--yes")
		s.allConnect(t)
	})
}
