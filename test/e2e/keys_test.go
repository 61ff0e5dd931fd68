package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"devctl/test/program"
)

const keysFile = `services:
  slow:
    build:
      context: web
      dockerfile_inline: |
        FROM ${BASE}
        HEALTHCHECK CMD test -e /tmp/checked || ! touch /tmp/checked
        ENTRYPOINT ["false"]
    entrypoint: []
    command: [sleep, infinity]
    stop_signal: KILL
  shell:
    image: ${BASE}
    command: [sh] # it ends without a terminal or stdin
    stop_signal: KILL
    tty: true
    stdin_open: true
    environment: {RULES: "one\n'two' $$3\n", KEY: , ABSENT: }
    security_opt: ["no-new-privileges:true"]
    sysctls: {net.core.somaxconn: 99}
    group_add: [mail]
    pids_limit: 20
    logging: {driver: json-file}
    depends_on: {slow: {condition: service_healthy}, task: {condition: service_completed_successfully}}
  task:
    image: ${BASE}
    tty: true
    environment: [KEY]
    command: [sh, -c, 'test -t 1 && test $$(printenv KEY | wc -l) = 2']
`

// TestInit starts in a folder with only a Compose file and its sources. Then it checks keys of Compose inside the containers.
func TestInit(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2einit", "198.18.142.0/24")
	for _, name := range []string{"Pulumi.yaml", "stacks"} {
		if err := os.RemoveAll(filepath.Join(s.dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	s.write(t, "web/Dockerfile", "FROM scratch\nCOPY app /app\nENTRYPOINT [\"/app\"]\n")
	compile(t, filepath.Join(s.dir, "web", "app"), "./testdata/app")
	s.write(t, "compose.yaml", "services: {web: {build: web, ports: ['8080:8080'], environment: {COLOUR: green}}}")
	s.must(t, "init")
	s.editSpec(t, regexp.MustCompile(`198\S+`).FindString(s.read(t, s.specFile())), s.cidr) // another test may want that network later
	url := "http://" + s.endpoint() + ":8080"
	if out := s.must(t, "up", "--yes").stdout; !strings.Contains(out, url) || !strings.Contains(out, "2 nodes") {
		t.Errorf("up does not print %s and 2 nodes:\n%s", url, out)
	}
	waitForPage(t, url, "web-1 green\n")

	s.write(t, "compose.yaml", keysFile)
	s.write(t, ".env", "KEY=\"hidden\nlines\"\nBASE="+program.Shell(t))
	if r := s.must(t, "preview", "--verbose"); !strings.Contains(r.stderr, "services.shell.logging: has no effect") || strings.Contains(r.stdout, "hidden\n") {
		t.Errorf("the preview lacks the note, or shows a secret:\n%s%s", r.stdout, r.stderr)
	}
	s.must(t, "deploy")
	s.must(t, "exec", "slow", "--", "test", "-e", "/tmp/checked")
	const script = `printf '%s|' "$RULES" "$KEY" "${ABSENT-unset}" $(cat /proc/sys/net/core/somaxconn) $(grep NoNewPrivs /proc/1/status) $(id -Gn)`
	for _, command := range []string{"exec", "run"} {
		if got, want := s.must(t, command, "shell", "--", "sh", "-c", script).stdout, "one\n'two' $3\n|hidden\nlines|unset|99|NoNewPrivs:|1|root|mail|"; got != want {
			t.Errorf("%s: %q, want %q", command, got, want)
		}
	}
	if got := s.must(t, "exec", "shell", "--", "readlink", "/proc/1/fd/0").stdout; !strings.HasPrefix(got, "/dev/pts/") {
		t.Errorf("stdin is %s", got)
	}
	if r := s.run(t, "run", "shell", "--", "sh", "-c", "for i in $(seq 100); do sleep 600 & done"); !strings.Contains(r.stdout+r.stderr, "fork") {
		t.Errorf("100 processes have started: %+v", r)
	}
	s.must(t, "preview", "--offline", "--detailed-exitcode")

	s.step(t, "health checks keep running", healthChecksKeepRunning)
}
