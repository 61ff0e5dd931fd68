package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"devctl/test/program"
)

// variablesFile has a volume, because a stack without data has no backups.
const variablesFile = `services:
  web:
    build: web
    ports: ["8080:8080"]
    volumes: ["notes:/data"]
    environment: {COLOUR: "${MODE} ${KEY:-none}"}
volumes: {notes: {}}
`

// TestInitForATeam follows a secret variable from before the first up to a colleague, an operator and a recovery.
func TestInitForATeam(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2evariables", "198.18.43.0/24")
	s.dir, s.env = t.TempDir(), append(s.env, "DEVCTL_PASSPHRASE=of the team")
	state := t.TempDir()
	t.Cleanup(func() { s.run(t, "destroy", "--yes", "--no-backup") }) // before its folders are removed
	defer s.finish(t)
	initProject := func(s *stack) {
		s.write(t, "compose.yaml", variablesFile)
		s.write(t, "web/Dockerfile", "FROM scratch\nCOPY app /app\nCOPY Dockerfile /data/note\nENTRYPOINT [\"/app\"]\n")
		s.must(t, "stack", "init", s.name, "--from", "local", "--state", "file://"+state)
		s.editSpec(t, regexp.MustCompile(`198\S+`).FindString(s.read(t, s.specFile())), s.cidr)
	}
	user := func(env ...string) *stack {
		other := *s
		other.home, other.env = t.TempDir(), env
		return &other
	}
	set := func(s *stack, value string) {
		s.write(t, "input", "KEY="+value)
		s.must(t, "secrets", "import", "input")
	}
	refused := func(r result, why string) {
		t.Helper()
		if r.code == 0 || !strings.Contains(r.stderr, why) {
			t.Errorf("want an error with %q: %+v", why, r)
		}
	}
	initProject(s)
	compile(t, filepath.Join(s.dir, "web", "app"), "./testdata/app")
	s.write(t, ".env", "MODE=laptop\nKEY=laptop\n")
	s.write(t, ".env."+s.name, "MODE=shared\n")
	url := "http://" + s.endpoint() + ":8080"
	colleague, operator := user(s.env...), user("DEVCTL_ACCESS=bob.json")

	set(colleague, "first")
	s.must(t, "up", "--yes")
	waitForPage(t, url, "web-1 shared first\n")
	user(s.env...).must(t, "secrets", "list")
	s.must(t, "preview", "--offline", "--detailed-exitcode")
	s.must(t, "access", "grant", "bob", "--role", "operator", "--file", "bob.json")
	if r := operator.must(t, "deploy"); !strings.Contains(r.stderr, "No changes") {
		t.Errorf("the operator has other variables:\n%s", r.stderr)
	}
	set(colleague, "second")
	operator.must(t, "deploy")
	waitForPage(t, url, "web-1 shared second\n")
	refused(s.run(t, "rollback", "--yes"), "only has other secrets")
	refused(user("DEVCTL_PASSPHRASE=wrong").run(t, "deploy"), "DEVCTL_PASSPHRASE has another one")

	s.must(t, "config", "set", "MODE=changed", "KEY=third")
	s.must(t, "deploy")
	waitForPage(t, url, "web-1 changed third\n")
	if err := os.Remove(filepath.Join(s.dir, ".env."+s.name)); err != nil { // as in a clone, if Git ignores it
		t.Fatal(err)
	}
	refused(operator.run(t, "deploy"), "this checkout lacks that file")
	s.must(t, "config", "set", "MODE=shared", "KEY=second")
	s.must(t, "deploy")

	rebuilt := user("DEVCTL_PASSPHRASE=of the team", "DEVCTL_BIN_DIR="+otherBuild(t, filepath.Dir(s.binary)))
	refused(rebuilt.run(t, "up", "--yes"), "up --new-build")
	rebuilt.must(t, "deploy")

	otherApp := *s
	otherApp.dir = t.TempDir()
	initProject(&otherApp)
	refused(otherApp.run(t, "status"), "is not up")
	refused(otherApp.run(t, "destroy", "--yes"), "give this stack another name")

	s.must(t, "backup", "create")
	s.must(t, "destroy", "--yes")
	for _, lost := range []string{filepath.Join(state, ".pulumi"), filepath.Join(s.home, "stacks")} {
		if err := os.RemoveAll(lost); err != nil {
			t.Fatal(err)
		}
	}
	s.env = nil // only the key of the backups is left
	s.must(t, "recover", "--yes")
	waitForPage(t, url, "web-1 shared second\n")
	s.must(t, "deploy")
}

// otherBuild returns a folder with the programs in bin, whose devctld has other bytes.
func otherBuild(t *testing.T, bin string) string {
	dir := t.TempDir()
	program.Must(t, "sh", "-c", `ln -s "$0"/* "$1" && cd "$1" && rm devctld && cp "$0/devctld" . && echo >> devctld`, bin, dir)
	return dir
}
