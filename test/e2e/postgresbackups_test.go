package e2e

import (
	"context"
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestPostgresBackups restores a server with a replica: in place, after `delete`, and after `destroy`.
func TestPostgresBackups(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2epitr", "198.18.218.0/24")
	s.withoutRedis(t)
	s.editSpec(t, "count: 3", "count: 1")
	s.editSpec(t, "config:\n", "config:\n  devctl:postgres: {}\n")
	s.must(t, "up", "--yes")
	s.must(t, "postgres", "create", "shop")
	sql := func(t *testing.T, database, statement string) string {
		t.Helper()
		return strings.TrimSpace(s.must(t, "postgres", "connect", database, "--", "-Atqc", statement).stdout)
	}
	want := func(t *testing.T, database, words string) {
		t.Helper()
		if got := sql(t, database, "SELECT string_agg(word, ' ' ORDER BY word) FROM words"); got != words {
			t.Fatalf("%s has %q, want %q", database, got, words)
		}
	}
	fails := func(t *testing.T, want string, args ...string) {
		t.Helper()
		if r := s.run(t, args...); r.code == 0 || !strings.Contains(r.stderr, want) {
			t.Fatalf("%v: got %+v, want an error with %q", args, r, want)
		}
	}
	url := func(t *testing.T) string {
		t.Helper()
		var server struct{ URL string }
		if err := json.Unmarshal([]byte(s.must(t, "postgres", "show", "shop", "-o", "json", "--show-secrets").stdout), &server); err != nil {
			t.Fatal(err)
		}
		return server.URL
	}
	s.must(t, "postgres", "rotate", "shop", "--yes")
	s.must(t, "postgres", "update", "shop", "--set", "max_connections=300", "--set", "idle_session_timeout=5s")
	firstURL := url(t)
	sql(t, "shop", "CREATE TABLE words AS SELECT 'a' AS word")
	s.must(t, "backup", "create")
	position := sql(t, "shop", "SELECT pg_current_wal_lsn()")
	s.must(t, "backup", "create")
	if bytes := sql(t, "shop", "SELECT pg_current_wal_lsn() - '"+position+"'"); len(bytes) > len("999999") {
		t.Errorf("a backup has sent %s bytes to the replica", bytes)
	}
	s.must(t, "postgres", "switchover", "shop")
	firstKey := onlyFile(t, filepath.Join(s.home, "backup-keys", s.name))
	sql(t, "shop", "INSERT INTO words VALUES ('b')")
	superuser := []string{"postgres", "connect", "--superuser", "shop", "--", "-v", "ON_ERROR_STOP=1", "-c"}
	s.must(t, append(superuser, "CREATE DATABASE admin")...)
	beforeDrop := sql(t, "shop", "SELECT now()")
	s.must(t, "stack", "passphrase", "--rotate", "--yes") // the restores below need both keys
	s.must(t, append(superuser, "DROP DATABASE admin WITH (FORCE)")...)
	sql(t, "shop", "DROP TABLE words; CREATE TABLE words AS SELECT 'z' AS word; CREATE UNLOGGED TABLE carts ()")
	afterDrop := sql(t, "shop", "SELECT now()")

	s.step(t, "the former key opens nothing after a rotation", func(t *testing.T, s *stack) {
		s.must(t, "backup", "verify")
		stranger := *s
		stranger.home = t.TempDir()
		r := stranger.run(t, "backup", "check", "--key", firstKey)
		if r.code != 1 || !regexp.MustCompile(`shop +failed +.*find the key`).MatchString(r.stdout) {
			t.Errorf("got %+v", r)
		}
	})
	s.step(t, "bad requests change nothing", func(t *testing.T, s *stack) {
		fails(t, "is outside its backups", "postgres", "restore", "shop", "--to", "24h ago", "--yes")
		fails(t, "has no backups", "postgres", "restore", "other", "--to", "latest", "--yes")
		fails(t, "needs confirmation", "postgres", "restore", "shop", "--to", beforeDrop)
		want(t, "shop", "z")
	})
	s.step(t, "a restore brings a dropped table and database back", func(t *testing.T, s *stack) {
		// This commit only succeeds in the restored data. It returns what it had to wait for.
		const commit = "UPDATE words SET word = 'a' WHERE word = 'a' RETURNING current_setting('synchronous_standby_names')"
		client := startTraffic(t, "a client", func(context.Context, int) error {
			time.Sleep(100 * time.Millisecond) // each login costs a process
			replicas, err := query(firstURL, commit)
			if err == nil && slices.Contains(replicas, "") {
				t.Error("a commit was confirmed without a replica")
			}
			return err
		})
		s.must(t, "postgres", "restore", "shop", "--to", beforeDrop, "--yes")
		client.more(t, 2)
		client.end()
		want(t, "shop", "a b")
		s.must(t, append(superuser, `\connect admin`)...)
		s.must(t, "backup", "create")
		if out := s.must(t, "postgres", "show", "shop").stdout; !regexp.MustCompile(`earlier +\S+Z to `).MatchString(out) {
			t.Errorf("the times before the restore are missing:\n%s", out)
		}
		for _, command := range [][]string{{"status", "--verbose"}, {"postgres", "show", "shop"}} {
			if out := s.must(t, command...).stdout; !regexp.MustCompile(`Z to \S+Z, archived \w+ ago`).MatchString(out) {
				t.Errorf("%v lacks the range:\n%s", command, out)
			}
		}
	})
	s.step(t, "one table comes back from a new server", func(t *testing.T, s *stack) {
		said := s.must(t, "postgres", "restore", "shop", "--to", afterDrop, "--as", "shop-old").stderr
		if !strings.Contains(said, "shop/public.carts") {
			t.Errorf("it does not name the unlogged table: %s", said)
		}
		fails(t, "postgres export shop-old/shop", "postgres", "export", "shop-old")
		s.must(t, "postgres", "export", "shop-old/shop", "words.sql", "--table", "words")
		s.must(t, "postgres", "delete", "shop-old", "--yes")

		sql(t, "shop", "ALTER TABLE words RENAME TO other; CREATE TABLE words AS SELECT 'wrong' AS word")
		fails(t, "needs confirmation", "postgres", "import", "shop", "words.sql")
		s.must(t, "postgres", "import", "shop", "words.sql", "--yes")
		want(t, "shop", "z")
		sql(t, "shop", "DROP TABLE words")
		s.must(t, "postgres", "import", "shop", "words.sql")
		want(t, "shop", "z")
		sql(t, "shop", "DROP TABLE words; ALTER TABLE other RENAME TO words") // the imports have kept it
	})
	if soaking() {
		s.step(t, "a backup on this machine has the server", func(t *testing.T, s *stack) {
			s.must(t, "backup", "save")
			sql(t, "shop", "DELETE FROM words")
			s.must(t, "backup", "restore", "--latest", "--postgres", "shop", "--yes")
			want(t, "shop", "a b")
		})
	}
	s.step(t, "a deleted server comes back with its last commit", func(t *testing.T, s *stack) {
		sql(t, "shop", "INSERT INTO words VALUES ('c')")
		s.must(t, "postgres", "delete", "shop", "--yes")
		s.must(t, "postgres", "restore", "shop", "--to", "latest")
		want(t, "shop", "a b c")
	})
	s.step(t, "a destroyed stack comes back with its last commit", func(t *testing.T, s *stack) {
		s.must(t, "postgres", "create", "unwanted", "--replicas", "0")
		s.must(t, "backup", "create")
		s.must(t, "backup", "save") // the latest backup is not next to the archive
		s.must(t, "postgres", "delete", "unwanted", "--yes")
		sql(t, "shop", "INSERT INTO words VALUES ('d')")
		s.must(t, "destroy", "--yes", "--no-backup")
		if out := s.must(t, "backup", "check").stdout; !strings.Contains(out, "3 databases (admin, postgres, shop)") {
			t.Errorf("the check without the stack prints:\n%s", out)
		}
		t.Log(s.must(t, "recover", "--yes").stderr)
		want(t, "shop", "a b c d")
		fails(t, "there is no PostgreSQL server", "postgres", "show", "unwanted")
		if got := sql(t, "shop", "SHOW max_connections"); got != "300" {
			t.Errorf("max_connections is %s", got)
		}
		if got := url(t); got != firstURL {
			t.Errorf("the URL is %s, want %s", got, firstURL)
		}
	})
	if soaking() {
		s.step(t, "a new stack with another key restores an old time", func(t *testing.T, s *stack) {
			s.must(t, "destroy", "--yes")
			s.must(t, "up", "--yes")
			s.must(t, "postgres", "create", "shop")
			s.must(t, "postgres", "restore", "shop", "--to", afterDrop, "--yes")
			want(t, "shop", "z")
		})
	}
}
