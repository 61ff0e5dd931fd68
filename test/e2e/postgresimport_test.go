package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/api"
	"devctl/test/program"
)

// migratedNotes takes an image with psql. The reader starts once, and needs the migration's column. The migration takes a while.
const migratedNotes = `  reader:
    image: %s
    entrypoint: [sh, -ec, 'psql -c "INSERT INTO notes (text, seen) VALUES (NULL, true)"; exec sleep infinity']
    stop_signal: SIGKILL
    depends_on: {migrate: {condition: service_completed_successfully}}
    x-devctl: {postgres: shop/notes}
  migrate:
    image: %[1]s
    entrypoint: [psql, -c, 'SELECT pg_sleep(3); CREATE TABLE IF NOT EXISTS notes (text text); ALTER TABLE notes ADD IF NOT EXISTS seen bool']
    restart: "no"
    x-devctl: {postgres: shop/notes}
`

// importOlderDump imports dumps from before a migration. services is the stack's Compose file.
func (s *shop) importOlderDump(t *testing.T, services string) {
	s.write(t, "stacks/team.yaml", services+fmt.Sprintf(migratedNotes, program.Shell(t, "psql")))
	s.must(t, "deploy", "--yes")
	sql := func(statement string) []string {
		return []string{"postgres", "connect", "shop/notes", "-Atc", statement}
	}
	isMigrated := func(text string) {
		t.Helper()
		s.stack.prints(t, text+"|t", sql("SELECT max(text), bool_or(seen) FROM notes")...)
	}

	s.write(t, "old.sql", "CREATE TABLE notes AS SELECT 'old' AS text;\n")
	s.must(t, "postgres", "import", "shop/notes", "old.sql", "--yes")
	isMigrated("old")

	t.Log("a failed migration keeps the service stopped, until the status's command succeeds")
	s.write(t, "view.sql", "CREATE VIEW notes AS SELECT 1;\n")
	s.refuses(t, "migrate has failed", "postgres", "import", "shop/notes", "view.sql", "--yes")
	s.awaitWarning(t, "devctl run migrate", true)
	s.must(t, sql("DROP VIEW notes; CREATE TABLE notes AS SELECT 'mended' AS text")...)
	s.must(t, "run", "migrate")
	isMigrated("mended")

	t.Log("the controllers continue without the command")
	killed := s.command(t.Context(), "postgres", "import", "shop/notes", "old.sql", "--yes")
	if err := killed.Start(); err != nil {
		t.Fatal(err)
	}
	s.waitStatus(t, "the migration runs", func(st api.Status) error {
		if len(st.Pauses) == 0 || !st.Pauses[0].HeldUntil.IsZero() {
			return fmt.Errorf("the pauses are %+v", st.Pauses)
		}
		return nil
	})
	_ = killed.Process.Kill() // it may just have ended
	_ = killed.Wait()
	isMigrated("old")
}

func (s *shop) logSlowQueries(t *testing.T) {
	s.superuser(t, "SELECT pg_sleep(1.1), 'of the superuser'")
	s.must(t, "postgres", "connect", "shop", "-c", "SELECT 'quick'")
	conn, err := pgconn.Connect(t.Context(), s.url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	slow := conn.ExecParams(t.Context(), "SELECT pg_sleep(1.1), $1::text", [][]byte{[]byte("bound value")}, nil, nil, nil)
	if err := slow.Read().Err; err != nil {
		t.Fatal(err)
	}

	s.stack.prints(t, "pg_sleep(1.1), $1::text", "logs", "shop_postgres")
	log := s.must(t, "logs", "shop_postgres").stdout
	for _, hidden := range []string{"bound value", "of the superuser", "'quick'"} {
		if strings.Contains(log, hidden) {
			t.Errorf("the log has %q", hidden)
		}
	}
}
