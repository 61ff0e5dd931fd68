package e2e

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/program"
)

const uploadsFile = `services:
  web:
    image: %s
    command: [sh, -c, 'touch /uploads/index; exec sleep infinity']
    user: root
    stop_signal: SIGKILL
    healthcheck: {test: [CMD, 'true'], interval: 1h}
    volumes: ['uploads:/uploads'%s]
    x-devctl: {postgres: shop}
volumes: {uploads: {}, scratch: {}}
`

// TestLastBackup follows the advice of destroy, also after an empty stack of the same name has come and gone.
// Before that, its stack has an app.
func TestLastBackup(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2elast", "198.18.32.0/24")
	s.small(t)
	s.editSpec(t, "config:\n", "config:\n  devctl:postgres: {}\n")
	store := s.useSmallStore(t)
	s.must(t, "up", "--yes")
	s.write(t, "stacks/team.yaml", fmt.Sprintf(uploadsFile, program.Shell(t), ", 'scratch:/scratch'"))
	s.editSpec(t, "config:\n", "config:\n  devctl:services: [team.yaml]\n")
	s.must(t, "deploy")
	s.waitStatus(t, "the first backup", func(st api.Status) error {
		if st.Backups.Last == nil {
			return fmt.Errorf("the task is %+v", st.Backups.Backup)
		}
		return nil
	})
	wiki := addWiki(t, s)
	s.step(t, "an operator uses the database of an app", wiki.useDatabase)
	s.step(t, "a lost volume only stops its app", wiki.loseVolume)
	wiki.remove(t, s)
	sql := func(statement string) string {
		return s.must(t, "postgres", "connect", "shop", "--", "-Atqc", statement).stdout
	}
	destroy := func(want string, flags ...string) {
		t.Helper()
		r := s.must(t, append([]string{"destroy", "--yes"}, flags...)...)
		note(t, "destroy took %v:\n%s", r.took, r.stderr)
		if !strings.Contains(r.stderr, want) || !strings.Contains(r.stderr, "devctl recover") {
			t.Errorf("destroy does not say %q, or does not name recover", want)
		}
	}
	refused := func(want string, flags ...string) {
		t.Helper()
		r := s.run(t, append([]string{"destroy", "--yes"}, flags...)...)
		if r.code != 1 || !strings.Contains(r.stderr, want) || len(s.containers(t)) == 0 {
			t.Fatalf("destroy does not stop with %q: exit %d:\n%s", want, r.code, r.stderr)
		}
	}
	sql("CREATE TABLE marks AS SELECT 'last commit'")
	s.must(t, "exec", "web", "--", "sh", "-c", "echo last file >/uploads/late")
	s.step(t, "deletions keep each write, or delete nothing", func(t *testing.T, s *stack) {
		deleteUnderWrites(t, s, store, func() {
			s.write(t, "stacks/team.yaml", fmt.Sprintf(uploadsFile, program.Shell(t), ""))
			s.must(t, "deploy", "--yes")
		})
	})
	s.step(t, "restores save each write that they replace", restoreUnderWrites)
	writer := s.writeToPostgres(t, "shop")
	s.step(t, "a closed stack opens again", func(t *testing.T, s *stack) {
		s.must(t, "destroy", "--yes", "--unprotect")
		if r := s.run(t, "exec", "web", "--", "true"); r.code == 0 {
			t.Error("the service still runs")
		}
		s.says(t, 2, "pg_hba.conf rejects", "postgres", "connect", "shop", "--", "-c", "SELECT")
		s.write(t, "empty.tar", strings.Repeat("\x00", 1024))
		s.says(t, 1, "closed for its last backup", "volume", "import", "late", "empty.tar")
		s.must(t, "backup", "cancel")
		writer.awaitWrite(t)
		s.awaitOutput(t, "last file", "exec", "web", "--", "cat", "/uploads/late")
	})
	lines := s.writeToVolume(t, "/uploads/writes")
	destroy("Backed up stack")
	writer.stop()
	lines.stop()

	s.must(t, "up", "--yes")
	refused("would hide backup")
	destroy("Removed stack", "--no-backup")

	s.must(t, "recover", "--yes")
	got := sql("TABLE marks") + s.must(t, "exec", "web", "--", "cat", "/uploads/late").stdout
	if got != "last commit\nlast file\n" {
		t.Errorf("the recovered stack has %q", got)
	}
	writer.wantAll(t, s.countWrites(t, "shop"))
	lines.wantAll(t, s.countLines(t, "uploads/_data/writes"))
	s.finish(t)

	docker(t, "stop", "devctl-"+s.name+"-supervisor")
	docker(t, "kill", "devctl-"+s.name+"-worker-1")
	var limit []string
	if !soaking() { // the controllers give up after a minute
		limit = []string{"--timeout=3s"}
	}
	refused("the last backup has failed", limit...)
	destroy("Removed stack", append(limit, "--no-backup")...)
}
