package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/test/program"
)

// frameworks takes the base of the image. The task must connect at its first try.
const frameworks = `services:
  web: &web
    build: {context: clients, args: {BASE: %s}}
    command: sleep infinity
    init: true
    depends_on: {migrate: {condition: service_completed_successfully}}
    x-devctl: {postgres: shop, redis: cache}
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
	s.write(t, "compose.yaml", fmt.Sprintf(frameworks, base))
	note(t, "%s", s.must(t, "preview").stdout)
	s.must(t, "deploy")
	s.must(t, "redis", "send", "--to", "cache", "SET", "greeting", "hello")

	t.Run("all clients connect", func(t *testing.T) {
		s.allConnect(t)
		s.connects(t, "run", "migrate", nodeClients)
		s.must(t, "preview", "--detailed-exitcode")
	})
	t.Run("after recover", func(t *testing.T) {
		s.must(t, "destroy", "--yes")
		s.must(t, "recover", "--yes")
		s.allConnect(t)
		s.awaitOutput(t, "hello", "exec", "web", "--", "ruby", "-rredis", "-e", `print Redis.new.get("greeting")`)
	})
	t.Run("after ca rotate", func(t *testing.T) {
		s.must(t, "ca", "rotate", "--yes")
		s.connects(t, "exec", "web", nodeClients)
		s.must(t, "ca", "rotate", "--finish", "--yes")
		s.allConnect(t)
	})
}
