package e2e

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
)

const shellServices = `services:
  box:
    image: IMAGE
    command: [sleep, infinity]
    stop_signal: SIGKILL
    volumes: ['data:/data']
    healthcheck: {test: [CMD, 'true'], interval: 1h}
  task: {image: IMAGE, command: ['true'], restart: "no", environment: {WORD: done}}
volumes: {data: {}}
`

// commandsThroughControllers uses access files, without the stack's state and without Docker.
func commandsThroughControllers(t *testing.T, s *stack) {
	s.write(t, "stacks/team.yaml", strings.ReplaceAll(shellServices, "IMAGE", program.Shell(t)))
	s.must(t, "up", "--yes")
	user := *s
	user.home = t.TempDir()
	user.env = []string{"DOCKER_HOST=unix://" + filepath.Join(user.home, "none")}
	for _, role := range []string{"viewer", "operator", "admin"} {
		s.must(t, "access", "grant", role, "--role", role, "--file", role+".json")
	}
	const operator = "--access=operator.json"
	s.write(t, "site/page", "hello")
	if err := os.Symlink("/etc/devctl/node.env", filepath.Join(s.dir, "site/link")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		role, line string
		code       int
		want       string
	}{
		{"operator", "exec -u nobody box id -un", 0, "nobody"},
		{"operator", "exec box -u nobody -- id -un", 0, "nobody"},
		{"operator", "exec box ls /missing", 2, "No such file"},
		{"operator", "cp site/. box:/data", 0, ""},
		{"operator", "exec box readlink /data/link", 0, "/etc/devctl/node.env"}, // not the node's file
		{"operator", "cp box:/data/page copy", 0, ""},
		{"operator", "cp copy box:/data/again", 0, ""},
		{"operator", "run box -- cat /data/again", 0, "hello"},
		{"operator", "run task -- printenv WORD", 0, "done"},
		{"operator", "volume list", 0, "worker-1"},
		{"operator", "exec worker-1 id", 1, "needs the role admin"},
		{"operator", "volume backup data data.tar", 1, "needs the role admin"},
		{"viewer", "exec box id", 1, "needs the role operator"},
		{"viewer", "exec node/worker-1 id", 1, "needs the role operator"},
		{"admin", "exec main-1 id -un", 0, "root"},
		{"admin", "exec node/main-9 id", 1, `no node "main-9"`},
		{"admin", "volume backup data data.tar", 0, ""},
		{"admin", "volume restore second data.tar", 0, "Restored volume second"},
		{"admin", "exec worker-1 -- grep -rh hello " + api.VolumesDir + "/second", 0, "hello"},
		{"admin", "volume rm second --yes", 0, "Deleted volume second"},
	} {
		r := user.run(t, strings.Fields("--access="+c.role+".json "+c.line)...)
		if r.code != c.code || !strings.Contains(r.stdout+r.stderr, c.want) {
			t.Errorf("%s: %s: got %+v, want exit %d and %q", c.role, c.line, r, c.code, c.want)
		}
	}
	t.Run("a terminal", func(t *testing.T) {
		cmd := user.command(t.Context(), operator, "exec", "box", "sh", "-c", `until [ "$(stty size)" = "30 100" ]; do sleep 0.1; done; tty`)
		terminal, err := pty.StartWithSize(cmd, &pty.Winsize{Rows: 30, Cols: 100})
		if err != nil {
			t.Fatal(err)
		}
		defer terminal.Close()
		said, _ := io.ReadAll(terminal) // a terminal ends with an error
		if err := cmd.Wait(); err != nil || !strings.Contains(string(said), "/dev/pts/") {
			t.Errorf("got %q, %v", said, err)
		}
	})
	t.Run("an interrupt and a revocation end a command", func(t *testing.T) {
		line := []string{operator, "run", "box", "--", "sh", "-c", "trap exit TERM; echo begun >&2; sleep infinity & wait"}
		p := user.start(t, line...)
		p.saysOrEnds("begun")
		p.signal(syscall.SIGINT)
		p.end(130)
		p = user.start(t, line...)
		p.saysOrEnds("begun")
		s.must(t, "access", "revoke", "operator")
		p.end(1, "the connection ended")
		poll.Until(t, "nothing is left of the commands", func() error {
			left := s.must(t, "exec", "worker-1", "sh", "-c", "podman ps; systemctl list-units 'devctl-exec-*'; ls /run/devctl").stdout
			if strings.Contains(left, "_once-") || strings.Contains(left, "devctl-exec-") {
				return errors.New(left)
			}
			return nil
		})
	})
}
