package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/test/poll"
)

// operateServices uses the commands for services that already run. It needs a stack with pages and without releases.
func operateServices(t *testing.T, s *stack) {
	const file = `services:
  web: {build: web, ports: ['80:8080'], environment: {COLOUR: %[1]s}, secrets: [password], depends_on: [store]}
  store: {build: web, ports: ['81:8080'], environment: {COLOUR: %[1]s}, volumes: ['data:/data']}
volumes: {data: {}}
secrets: {password: {file: password}}
`
	version := func(t *testing.T, colour string) { // with another image and another secret
		s.write(t, "stacks/team.yaml", fmt.Sprintf(file, colour))
		s.write(t, "stacks/password", "secret-"+colour)
		s.write(t, "stacks/web/Dockerfile", "FROM scratch\nCOPY app /app\nENTRYPOINT [\"/app\"]\nLABEL colour="+colour+"\n")
	}
	version(t, "green")
	s.must(t, "up", "--yes")
	s.must(t, "exec", "store", "--", "/app", "note", "kept")
	web, store, worker := "http://"+s.endpoint(), "http://"+s.endpoint()+":81", "devctl-"+s.name+"-worker-1"
	user := func(role string) *stack {
		other := *s
		other.dir, other.home = t.TempDir(), t.TempDir()
		s.must(t, "access", "grant", "a-"+role, "--role", role, "--file", filepath.Join(other.dir, "access.json"))
		return &other
	}
	operator, viewer := user("operator"), user("viewer")
	const access = "--access=access.json"
	says := func(t *testing.T, r result, code int, want string) {
		t.Helper()
		if r.code != code || !strings.Contains(r.stdout+r.stderr, want) {
			t.Errorf("want exit %d and %q, got %d:\n%s%s", code, want, r.code, r.stdout, r.stderr)
		}
	}

	t.Run("restart, stop and start", func(t *testing.T) {
		says(t, viewer.run(t, access, "service", "stop", "web"), 1, "needs the role operator")
		says(t, operator.run(t, access, "service", "stop", "wbe"), 1, `has no service "wbe"`)
		operator.must(t, access, "service", "stop", "store")
		operator.must(t, access, "service", "restart", "web")
		says(t, s.run(t, "deploy"), 0, "No changes")
		says(t, s.run(t, "service", "list"), 0, "stopped")
		if running := docker(t, "exec", worker, "podman", "ps"); strings.Contains(running, "app-store") {
			t.Errorf("store still runs:\n%s", running)
		}
		operator.must(t, access, "run", "store", "--", "note", "by hand")
		s.must(t, "service", "start", "store")
		waitForPage(t, web+"/store/note", "by hand")
		s.must(t, "exec", "store", "--", "/app", "note", "kept")
		s.must(t, "service", "restart", "store")
		waitForPage(t, web+"/store/note", "kept")
		for name, want := range map[string]int{"web": 2, "store": 3} {
			if log := s.must(t, "logs", name).stdout; strings.Count(log, " listens") != want {
				t.Errorf("%s has not started %d times:\n%s", name, want, log)
			}
		}
	})
	t.Run("a renamed volume stops the deployment", func(t *testing.T) {
		careful := *s
		careful.env = append(slices.Clone(s.env), "DEVCTL_ALLOW_DATA_LOSS=false")
		rename := func(declaration string) {
			renamed := strings.NewReplacer("'data:/data'", "'notes:/data'", "data: {}", declaration)
			s.write(t, "stacks/team.yaml", renamed.Replace(fmt.Sprintf(file, "green")))
		}

		rename("notes: {}")
		says(t, careful.run(t, "deploy"), 1, "`notes: {name: data}`")
		says(t, careful.run(t, "up", "--yes"), 1, "--allow-data-loss=data ")
		rename("notes: {name: data}")
		says(t, careful.run(t, "deploy"), 0, "No changes")
		waitForPage(t, web+"/store/note", "kept")
	})
	t.Run("one service, and back", func(t *testing.T) {
		version(t, "blue")
		s.must(t, "deploy", "web")
		says(t, s.run(t, "deploy", "web"), 0, "No changes")
		waitForPage(t, web, "web-1 blue\n")
		waitForPage(t, store, "store-1 green\n")
		version(t, "red")
		s.must(t, "deploy")
		says(t, viewer.run(t, access, "history"), 0, "3 (current)")
		says(t, viewer.run(t, access, "rollback", "--yes"), 1, "needs the role operator")
		says(t, operator.run(t, access, "rollback", "9", "--yes"), 1, "no release 9")
		operator.must(t, access, "rollback", "1", "--yes")
		says(t, viewer.run(t, access, "history"), 0, "rollback to 1: ")
		waitForPage(t, web+"/password", "secret-red")
		waitForPage(t, store, "store-1 green\n")
		waitForPage(t, store+"/note", "kept")
		s.must(t, "rollback", "--yes")
		waitForPage(t, web, "web-1 red\n")
	})
	t.Run("only written volumes stop a change", func(t *testing.T) {
		careful := *s
		careful.env = append(slices.Clone(s.env), "DEVCTL_ALLOW_DATA_LOSS=false")
		mount := func(volumes string) {
			s.write(t, "stacks/team.yaml", strings.Replace(fmt.Sprintf(file, "red"), "'data:/data'", volumes, 1))
		}
		s.write(t, "stacks/site/index.html", "hello")
		mount("'data:/data', './site:/site', '/empty'")
		careful.must(t, "deploy")
		mount("'data:/data', './site:/site:ro'")
		says(t, careful.run(t, "deploy"), 0, "no service has written to it")

		mount("'/data'")
		careful.must(t, "deploy", "--allow-data-loss=data")
		careful.must(t, "rollback", "--yes")
		careful.must(t, "deploy", "--allow-data-loss=data")
		s.must(t, "exec", "store", "--", "/app", "note", "new")
		says(t, careful.run(t, "rollback", "--yes"), 1, "--allow-data-loss=store.data ")
		waitForPage(t, store+"/note", "new")
		careful.must(t, "rollback", "--yes", "--allow-data-loss=store.data")
		waitForPage(t, store+"/note", "kept")
		version(t, "red")
		careful.must(t, "deploy")
	})
	t.Run("a failure ends with its cause", func(t *testing.T) {
		s.write(t, "stacks/team.yaml", "services: {broken: {build: web, entrypoint: [missing], deploy: {update_config: {monitor: 5s}}}}")
		r := s.run(t, "deploy", "broken")
		version(t, "red")
		s.must(t, "deploy") // until then, the status reports the failure
		text, _, _ := strings.Cut(r.stderr, "\nnext:")
		text, _, explained := strings.Cut(text, "\n    broken exited with code 127")
		if r.code != 1 || !explained || !strings.Contains(text[strings.LastIndex(text, "\n")+1:], "executable file") {
			t.Errorf("exit %d:\n%s", r.code, r.stderr)
		}
	})
	t.Run("a server of mr-redis", func(t *testing.T) {
		docker(t, "exec", worker, "curl", "-sS", "-d", `{"Distribution": 2}`, web+":5656/v1/CREATE/My_Cache/8/1/2")
		s.awaitOutput(t, "it has 1 of 2 replicas: its Distribution of 2", "redis", "show", "My_Cache")
		says(t, s.run(t, "redis", "list"), 0, "My_Cache")
		s.awaitOutput(t, "PONG", "redis", "send", "--to", "My_Cache", "PING") // its keys are saved first
		s.must(t, "redis", "delete", "My_Cache", "--yes")
	})
	t.Run("logs has whole lines", func(t *testing.T) {
		long := strings.Repeat("x", 9000)
		waitForPage(t, store+"/say?text="+long, "")
		s.awaitOutput(t, " | "+long+" 0\n", "logs", "store")
		says(t, viewer.run(t, access, "logs", "store"), 0, " | "+long+" 0\n")
	})
	t.Run("logs outlive noise", func(t *testing.T) {
		waitForPage(t, store+"/say?text=quiet", "")
		waitForPage(t, web+"/say?text=noise&times=85000", "")
		poll.Until(t, "the drops are reported", func() error {
			waitForPage(t, web+"/say?text=more", "")
			return s.printed(t, "Suppressed", "logs", "web", "--since=20s")
		})
		docker(t, "exec", worker, "journalctl", "--rotate")
		s.awaitOutput(t, "quiet 0", "exec", "worker-1", "--", "cat", "/var/lib/devctl/logs/app-store.jsonl")
		once := func() {
			for _, r := range []result{s.must(t, "logs", "store"), viewer.must(t, access, "logs", "store", "--since=1h")} {
				if strings.Count(r.stdout, "quiet 0") != 1 {
					t.Errorf("want the line once:\n%s", r.stdout)
				}
			}
		}
		once()
		docker(t, "exec", worker, "journalctl", "--vacuum-size=1") // as when the journal is full
		once()
		if r := viewer.must(t, access, "logs", "store", "--since", time.Now().Format(time.RFC3339)); strings.Contains(r.stdout, "quiet") {
			t.Errorf("--since shows older lines:\n%s", r.stdout)
		}
	})
	t.Run("logs outlive a crash", func(t *testing.T) {
		waitForPage(t, store+"/say?text=farewell", "")
		s.awaitOutput(t, "farewell", "logs", "store")
		docker(t, "kill", worker)
		s.healthy(t, 2, time.Now())
		says(t, s.run(t, "logs", "store"), 0, "farewell")
	})
}

// awaitOutput repeats a command until its output contains a text.
func (s *stack) awaitOutput(t *testing.T, want string, args ...string) {
	t.Helper()
	poll.Until(t, args[0]+" prints "+want, func() error { return s.printed(t, want, args...) })
}

func (s *stack) printed(t *testing.T, want string, args ...string) error {
	if r := s.run(t, args...); !strings.Contains(r.stdout, want) {
		return fmt.Errorf("exit %d: %.2000s%s", r.code, r.stdout, r.stderr)
	}
	return nil
}
