package e2e

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The database takes seconds to stop, and serves until then. Its migration fails without it.
const database = `services:
  db:
    build: ./web
    ports: ["8080:8080"]
    volumes: ["data:/data"]
    environment: {COLOUR: green, LINGER: 4s}
    healthcheck: {test: ["CMD", "/app", "check"], interval: 5s}
    deploy: {replicas: 1, update_config: {monitor: 5s}}
  migrate:
    build: ./web
    command: [get, "http://db:8080/"]
    restart: "no"
    depends_on: {db: {condition: service_healthy}}
volumes: {data: , copy: }
`

// changeDatabase changes a service with a volume on a stack that runs the file database. Two of its
// containers never run at once.
func changeDatabase(t *testing.T, s *stack) {
	s.must(t, "exec", "db", "--", "/app", "note", "kept")
	page, first := "http://"+s.endpoint()+":8080/note", home(t, s.healthy(t, 3), "app-db-1.service")
	change := func(t *testing.T, pairs ...string) {
		s.write(t, "stacks/team.yaml", strings.NewReplacer(pairs...).Replace(database))
	}

	s.step(t, "it stops and starts without its migration", func(t *testing.T, s *stack) {
		for _, replicas := range []string{"0", "1"} {
			change(t, "replicas: 1", "replicas: "+replicas)
			s.must(t, "deploy")
			if migrate := s.healthy(t, 3).Services[1]; migrate.Running != nil || migrate.Last == nil || migrate.Last.Number != 1 {
				t.Errorf("with %s replicas, the migration has the runs %+v and %+v", replicas, migrate.Last, migrate.Running)
			}
		}
		waitForPage(t, page, "kept")
	})

	s.step(t, "it moves to a restored volume, after one rollback", func(t *testing.T, s *stack) {
		file := filepath.Join(t.TempDir(), "data.tar")
		s.must(t, "volume", "backup", "data", file)
		s.must(t, "volume", "restore", "copy", file)
		change(t, "data:/data", "copy:/data", "green", "none")
		if r := s.run(t, "deploy"); r.code != 1 || !strings.Contains(r.stderr, "run as before") {
			t.Errorf("deploy: exit %d\n%s", r.code, r.stderr)
		}
		waitForPage(t, page, "kept")
		change(t, "data:/data", "copy:/data")
		note(t, "deploy printed:\n%s", s.must(t, "deploy").stderr)
		waitForPage(t, page, "kept")
		if now := home(t, s.healthy(t, 3), "app-db-1.service"); now.Name == first.Name {
			t.Errorf("the copy is on %s too, so nothing has moved", now.Name)
		}
	})

	var lines []string // all nodes have the same clock
	for _, worker := range []string{"worker-1", "worker-2"} {
		log := docker(t, "exec", "devctl-"+s.name+"-"+worker, "journalctl", "--output=short-unix", "--identifier=app-db-1")
		lines = append(lines, regexp.MustCompile(`(?m)^.* (started|stops|no such colour)$`).FindAllString(log, -1)...)
	}
	slices.Sort(lines)
	for i, line := range lines {
		if strings.HasSuffix(line, "started") != (i%2 == 0) {
			t.Fatalf("starts and ends do not take turns:\n%s", strings.Join(lines, "\n"))
		}
	}
	if len(lines) < 9 {
		t.Errorf("some starts or ends are not in the logs:\n%s", strings.Join(lines, "\n"))
	}
}
