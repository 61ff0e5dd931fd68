package dump_test

import (
	"bytes"
	"context"
	"io"
	"os/exec"
	"strings"
	"testing"

	"devctl/images"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/postgres/dump"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
	"devctl/test/testimage"
)

// startServer returns a container with some extensions. Like those of devctl 0.2, its templates lack the locales.
func startServer(t *testing.T, extensions ...string) (container string) {
	image := testimage.Build(t, images.Extra{Name: postgreshost.Image, Sources: postgreshost.Sources(extensions)})
	const start = `initdb --no-sync --auth-host=scram-sha-256 --locale-provider=builtin --locale=C.UTF-8
		echo "DELETE FROM pg_collation WHERE collname ~ '^(en_US|de_DE)'" | postgres --single template0
		exec postgres --fsync=off --jit=off`
	container = strings.TrimSpace(program.Must(t, "docker", "run", "--detach", "--network=none", "--env=PGDATA=/data/db",
		"--entrypoint=sh", image, "-ec", start))
	t.Cleanup(func() { program.Must(t, "docker", "rm", "--force", container) })
	poll.Until(t, "PostgreSQL runs", func() error {
		_, err := program.Output("docker", "exec", container, "pg_isready")
		return err
	})
	return container
}

// shopIn returns the database shop of a container.
func shopIn(container string) dump.Database {
	db := dump.Database{Name: "shop", Progress: func(int64) {}, Step: func(string) {}}
	db.Exec = func(ctx context.Context, p dump.Program, in io.Reader, out, errs io.Writer) (int, error) {
		cmd := exec.CommandContext(ctx, "docker", append([]string{"exec", "--interactive", container}, p.Argv...)...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = in, out, errs
		_ = cmd.Run() // the exit code shows errors
		return cmd.ProcessState.ExitCode(), nil
	}
	return db
}

const oldData = `CREATE EXTENSION vector; CREATE EXTENSION pg_trgm;
	CREATE TABLE people (id serial PRIMARY KEY, name text, city text COLLATE "en_US", taste vector(2));
	INSERT INTO people (name) VALUES ('Zebra'), ('apple'), ('GRANT a TO b;');
	GRANT SELECT ON people TO old; SELECT lo_from_bytea(7, 'large')`

func TestRealServer(t *testing.T) {
	size.Long(t, "it builds the image with PostGIS")
	t.Parallel()
	container := startServer(t, "postgis")
	run := func(args ...string) string {
		t.Helper()
		return program.Must(t, "docker", append([]string{"exec", container}, args...)...)
	}
	want := func(sql, want string) {
		t.Helper()
		if got := strings.TrimSpace(run("psql", "-Atq", "-U", "shop", "-c", sql)); got != want {
			t.Errorf("%s gives %q, want %q", sql, got, want)
		}
	}
	run("psql", "-c", "CREATE USER shop; CREATE USER old SUPERUSER PASSWORD 'a b@'", "-c", "CREATE DATABASE old",
		"-c", "CREATE DATABASE shop OWNER shop", "-c", "ALTER DATABASE shop SET timezone = 'Asia/Calcutta'")
	run("psql", "old", "-c", oldData)
	var progress int64
	db := shopIn(container)
	db.Progress = func(bytes int64) { progress = bytes }
	file := func(content string) dump.Source { return dump.FromFile(strings.NewReader(content)) }
	server := func(url string) dump.Source {
		source, err := dump.FromServer(url)
		if err != nil {
			t.Fatal(err)
		}
		return source
	}
	const names = "SELECT string_agg(name, ',' ORDER BY name), encode(lo_get(7), 'escape') FROM people"
	plain, archive := run("pg_dump", "old"), run("pg_dump", "-Fc", "old")
	program.Must(t, "docker", "exec", "--detach", container, "sh", "-c", "while :; do psql shop -c 'SELECT pg_sleep(999)'; done")

	for name, source := range map[string]dump.Source{
		"SQL": file(plain), "an archive": file(archive), "tar": file(run("pg_dump", "-Ft", "old")),
		"with options": file(run("pg_dump", "--clean", "--create", "--inserts", "--compress=gzip", "old")),
		"a server":     server("postgres://old:a%20b%40@127.0.0.1/old"),
	} {
		progress = 0
		if _, err := db.Import(t.Context(), source); err != nil || progress == 0 {
			t.Fatalf("%s: got %v after %d bytes", name, err, progress)
		}
		want(names, "apple,GRANT a TO b;,Zebra|large")
		want("ALTER TABLE people ADD more int; INSERT INTO people (name) VALUES ('new') RETURNING id", "4")
	}
	for text, source := range map[string]dump.Source{
		"is incomplete":         file(plain[:strings.Index(plain, "COPY")]),
		"could not read":        file(archive[:len(archive)/2]),
		"line 2: ERROR":         file("CREATE TABLE a ();\nSELECT 1/0;\n" + strings.Repeat("SELECT 1;\n", 1e5)),
		"restricted":            file("SELECT 1;\n\\c - postgres\n"),
		"to create extension":   file("CREATE EXTENSION file_fdw;"),
		"UTF-16":                file("\xff\xfe-\x00-\x00"),
		"neither SQL":           file("\x00\x01"),
		"authentication failed": server("postgres://old@127.0.0.1/old?password=wrong"),
	} {
		if _, err := db.Import(t.Context(), source); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want %q", err, text)
		}
	}

	want(`CREATE EXTENSION postgis; CREATE TABLE places AS SELECT ST_Point(1, 2) AS at`, "")
	for _, name := range []string{"shop.sql.gz", "shop.dump"} {
		var saved bytes.Buffer
		if err := db.Dump(t.Context(), name, &saved); err != nil {
			t.Fatal(err)
		}
		if _, err := db.Import(t.Context(), dump.FromFile(&saved)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	want("SELECT ST_AsText(at) FROM places", "POINT(1 2)")
	want(names, "apple,GRANT a TO b;,new,Zebra|large")
	want("SHOW timezone", "Asia/Calcutta")
	want("SELECT string_agg(datname, ' ' ORDER BY datname) FROM pg_database WHERE NOT datistemplate", "old postgres shop")
}
