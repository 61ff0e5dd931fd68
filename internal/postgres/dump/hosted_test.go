package dump_test

import (
	"bytes"
	_ "embed"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/postgres/dump"
	"devctl/test/program"
	"devctl/test/size"
)

//go:embed testdata/hosted.sql
var hosted string

// installVault installs an extension that only the superuser can create, and whose rows are in dumps.
const installVault = `cd /usr/share/postgresql/17/extension
printf "default_version = '1'\nschema = vault\n" >supabase_vault.control
echo "CREATE TABLE secrets (id serial); SELECT pg_extension_config_dump('secrets', '');
  SELECT pg_extension_config_dump('secrets_id_seq', '');" >supabase_vault--1.sql`

// dumpHosted dumps the database that $0 creates into /tmp/dumps, and removes it with its role.
const dumpHosted = `mkdir /tmp/dumps; cd /tmp/dumps
psql -c 'CREATE USER shop; CREATE ROLE visitor' -c 'CREATE DATABASE shop OWNER shop' \
  -c "CREATE DATABASE old TEMPLATE template0 LOCALE_PROVIDER libc LOCALE 'de_DE.UTF-8'"
psql old -c "SELECT pg_import_system_collations('pg_catalog')" -c "$0"
pg_dump old -f custom -Fc --exclude-schema=heroku_ext --quote-all-identifiers
pg_dump old -f tar -Ft
pg_dump old -f folder -Fd --jobs=2
tar -czf folder.tar.gz folder
ln -s /etc/hostname 1.dat; tar -cf linked.tar folder 1.dat; rm 1.dat
pg_dump old -f sql.zst --create --compress=zstd --clean --if-exists --quote-all-identifiers --verbose
pg_dump old -f sql.lz4 --create --compress=lz4 --column-inserts --use-set-session-authorization --encoding=LATIN1
{ printf '\357\273\277'; pg_dump old --clean | sed 's/$/\r/'; } >windows.sql
pg_dump old -f partial -Fc --table=app.people
psql -c 'DROP DATABASE old' -c 'DROP ROLE visitor'`

var (
	leftObjects = []string{
		"event trigger note", "extension pageinspect", "extension postgres_fdw",
		"extension supabase_vault, with all that is in its schema vault", "foreign table app.remote",
		"policy visitors ON app.people, whose roles do not exist here", "publication changes", "server far",
		"the log settings of function _platform.note", "user mapping for visitor",
	}
	leftSettings = []string{
		"setting default_transaction_read_only", "setting timezone: the database keeps its value",
		"setting log_statement, which is invalid here or needs the superuser", "setting work_mem of role visitor",
		"the database's locale de_DE.UTF-8: text without COLLATE sorts as in en_US",
	}
)

func sourceAt(t *testing.T, path string) dump.Source {
	t.Helper()
	if source, err := dump.FromFolder(os.DirFS(path)); err == nil {
		return source
	}
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return dump.FromFile(bytes.NewReader(content))
}

func TestDumpsOfHostedServers(t *testing.T) {
	size.Long(t, "it builds the image")
	t.Parallel()
	container, dumps := startServer(t), t.TempDir()
	program.Must(t, "docker", "exec", "--user=root", container, "sh", "-ec", installVault)
	program.Must(t, "docker", "exec", container, "sh", "-ec", dumpHosted, hosted)
	program.Must(t, "docker", "cp", container+":/tmp/dumps/.", dumps)
	query := func(t *testing.T, sql string) string {
		return program.Must(t, "docker", "exec", container, "psql", "-Atq", "-U", "shop", "-c", sql)
	}
	for _, name := range []string{"custom", "tar", "folder", "folder.tar.gz", "sql.zst", "sql.lz4", "windows.sql"} {
		t.Run(name, func(t *testing.T) {
			wantLeft, wantPath := slices.Concat(leftObjects, leftSettings), "app, heroku_ext"
			if name == "windows.sql" { // without --create, SQL has no settings
				wantLeft, wantPath = slices.Clone(leftObjects), `"$user", public, heroku_ext`
			}
			query(t, "ALTER DATABASE shop RESET ALL; ALTER DATABASE shop SET timezone = 'Asia/Tokyo'")
			left, err := shopIn(container).Import(t.Context(), sourceAt(t, filepath.Join(dumps, name)))
			if err != nil {
				t.Fatal(err)
			}
			for i := range left {
				left[i] = strings.ReplaceAll(left[i], `"`, "")
			}
			slices.Sort(left)
			slices.Sort(wantLeft)
			if diff := cmp.Diff(wantLeft, left); diff != "" {
				t.Errorf("what is left out differs:\n%s", diff)
			}
			got := query(t, `ALTER TABLE app.people ADD more int;
				SELECT string_agg(name, ',' ORDER BY name), (TABLE app.total), encode(lo_get(7), 'escape'),
					nextval('app.people_id_seq'), (SELECT polname FROM pg_policy),
					current_setting('timezone'), current_setting('search_path')
				FROM app.people WHERE mail = 'a@b'`)
			if want := "Änne,Zoe|2|large|3|everyone|Asia/Tokyo|" + wantPath; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
	_, err := shopIn(container).Import(t.Context(), sourceAt(t, filepath.Join(dumps, "linked.tar")))
	if err == nil || !strings.Contains(err.Error(), "must not contain links") {
		t.Errorf("a dump with a link to a file of the server gives %v", err)
	}
	_, err = shopIn(container).Import(t.Context(), sourceAt(t, filepath.Join(dumps, "partial")))
	if err == nil || !strings.Contains(err.Error(), "nothing was changed: table people: ERROR") {
		t.Errorf("a partial dump gives %v", err)
	}
	if got := program.Must(t, "docker", "exec", container, "ls", "/data"); got != "db" {
		t.Errorf("the volume has %q", got)
	}
}
