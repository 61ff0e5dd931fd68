package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
)

const peopleDump = `CREATE EXTENSION IF NOT EXISTS pg_trgm WITH SCHEMA public;
CREATE TABLE public.people (name text, city text COLLATE pg_catalog."en_US");
ALTER TABLE public.people OWNER TO somebody;
COPY public.people (name) FROM stdin;
Zebra
apple
\.
`

// sql runs statements as the owner of the database, and checks their output.
func (s *shop) sql(t *testing.T, statements, want string) {
	t.Helper()
	s.prints(t, want, "postgres", "connect", "shop", "-Atqc", statements)
}

func (s *shop) superuser(t *testing.T, statements string) {
	t.Helper()
	s.must(t, "postgres", "connect", "--superuser", "shop", "-c", statements)
}

// awaitWarning waits until the status has a warning, or no longer has it.
func (s *shop) awaitWarning(t *testing.T, text string, want bool) {
	t.Helper()
	s.waitStatus(t, fmt.Sprintf("the warning %q is %v", text, want), func(st api.Status) error {
		if strings.Contains(fmt.Sprint(st.Problems), text) != want {
			return fmt.Errorf("the warnings are %q", st.Problems)
		}
		return nil
	})
}

// wantSetting asks each copy.
func (s *shop) wantSetting(t *testing.T, name, want string) {
	t.Helper()
	for _, host := range []int{21, 22} {
		url := strings.Replace(s.url, s.endpoint()+":32000", fmt.Sprint(s.address(host), ":", copyPort), 1)
		if got, err := query(url, "SHOW "+name); err != nil || got[0] != want {
			t.Errorf("%s on %s is %v, want %s: %v", name, s.address(host), got, want, err)
		}
	}
}

// TestPostgresAdministration moves data into a server with two copies, and changes its settings and passwords.
func TestPostgresAdministration(t *testing.T) {
	t.Parallel()
	s := &shop{stack: newStack(t, "e2epgadmin", "198.18.110.0/24"), nodes: 3}
	s.withoutRedis(t)
	s.withOneMain(t)
	s.editSpec(t, "config:\n", "config:\n  devctl:postgres: {extensions: [pg_cron]}\n")
	services := guardedShop + fmt.Sprintf(shopService, program.Shell(t), shopLine)
	s.serve(t, services)
	s.must(t, "up", "--yes")
	s.step(t, "a running Patroni gets a new certificate", s.renewCertificate)
	serviceURL := func(t *testing.T) string {
		return strings.TrimSpace(s.run(t, "exec", "web", "--", "printenv", "DATABASE_URL").stdout)
	}
	s.url = serviceURL(t)

	t.Run("an app creates databases", func(t *testing.T) {
		in := func(database string) string { return strings.Replace(s.url, "/shop?", "/"+database+"?", 1) }
		if _, err := query(in("postgres"), "CREATE DATABASE shop"); err == nil || !strings.Contains(err.Error(), "exists") {
			t.Errorf("got %v", err)
		}
		s.sql(t, "CREATE DATABASE test_shop", "")
		if _, err := query(in("test_shop"), "CREATE TABLE a ()"); err != nil {
			t.Error(err)
		}
	})
	t.Run("data moves in and out", func(t *testing.T) {
		s.write(t, "people.sql", peopleDump)
		s.write(t, "bad.sql", "CREATE EXTENSION postgis;\n"+strings.Repeat("SELECT 1;\n", 1e6))
		s.must(t, "postgres", "import", "shop", "people.sql")
		s.refuses(t, "needs confirmation", "postgres", "import", "shop", "bad.sql")
		s.refuses(t, "devctl:postgres.extensions", "postgres", "import", "shop", "bad.sql", "--yes")
		s.sql(t, "CREATE TABLE noise AS SELECT gen_random_uuid() FROM generate_series(1, 100000)", "")
		s.must(t, "postgres", "dump", "shop", "shop.dump")
		s.sql(t, "DELETE FROM people", "")
		s.must(t, "postgres", "import", "shop", "shop.dump", "--yes")
		t.Log(s.must(t, "postgres", "import", "shop", s.url, "--yes").stderr)
		s.sql(t, "SELECT name FROM people ORDER BY name; SELECT count(*) FROM noise", "apple\nZebra\n100000")
	})
	t.Run("migrations run again after an import", func(t *testing.T) { s.importOlderDump(t, services) })
	t.Run("slow queries are logged without their parameters", s.logSlowQueries)
	t.Run("a migration creates extensions", func(t *testing.T) {
		s.sql(t, "CREATE EXTENSION vector; SELECT '[0,3]'::vector <-> '[4,0]'", "5")
		s.sql(t, "CREATE EXTENSION pg_stat_statements; SELECT count(*) > 0 FROM pg_stat_statements", "t")
		s.sql(t, "CREATE EXTENSION pg_cron; SELECT extname FROM pg_extension", "pg_cron")
	})
	t.Run("a flood of connections kills nothing", func(t *testing.T) { floodPostgres(t, s.url) })
	t.Run("settings reach all members", func(t *testing.T) {
		update := func(args ...string) []string { return append([]string{"postgres", "update", "shop"}, args...) }
		s.refuses(t, "endanger", update("--set", "archive_command=true")...)
		s.refuses(t, "invalid value", update("--set", "TimeZone=Moon")...)
		s.refuses(t, "--memory", update("--set", "shared_buffers=1TB")...)
		s.superuser(t, "ALTER SYSTEM SET statement_timeout = '5min'")
		s.must(t, "postgres", "switchover", "shop")
		s.sql(t, "SHOW statement_timeout", "5min")
		s.superuser(t, "ALTER SYSTEM SET fsync = off")
		s.awaitWarning(t, `undone ALTER SYSTEM for "fsync"`, true)
		s.prints(t, "max_connections=30", update("--set", "max_connections=30", "--set", "max_worker_processes=12",
			"--set", "shared_buffers=64MB", "--set", `app.name=it's \ ${secret:a}`, "--reset", "statement_timeout")...)
		for name, want := range map[string]string{
			"max_connections": "30", "max_worker_processes": "12", "shared_buffers": "64MB",
			"app.name": `it's \ ${secret:a}`, "statement_timeout": "0", "fsync": "on",
		} {
			s.wantSetting(t, name, want)
		}
	})
	t.Run("connections run out", func(t *testing.T) {
		for {
			conn, err := pgconn.Connect(t.Context(), s.url)
			if err != nil {
				break
			}
			defer conn.Close(t.Context())
		}
		s.awaitWarning(t, "--set max_connections", true)
	})
	t.Run("passwords change", func(t *testing.T) {
		// The controllers only see the first change after the node has undone the second one.
		s.superuser(t, "ALTER USER shop PASSWORD 'mine'; ALTER USER postgres PASSWORD 'mine'")
		s.awaitWarning(t, "the password of shop was changed", true)
		shown := s.must(t, "postgres", "rotate", "shop", "--yes", "--show-secrets").stdout
		poll.Until(t, "the service has the new URL", func() error {
			url := serviceURL(t)
			if url == "" || !strings.Contains(shown, url) {
				return fmt.Errorf("it has %q", url)
			}
			_, err := query(url, "SELECT 1")
			return err
		})
		if _, err := query(s.url, "SELECT 1"); err == nil {
			t.Error("the old password works")
		}
		s.awaitWarning(t, "password", false)
	})
}
