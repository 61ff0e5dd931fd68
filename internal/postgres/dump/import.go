package dump

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"devctl/internal/base/lists"
	"devctl/internal/postgres"
)

// Source loads data into a new, empty database.
type Source func(ctx context.Context, l *load) error

// load is an import in progress.
type load struct {
	Database
	staging string // the name of the new database
	filter  filter
}

// script runs a script whose first two arguments are the owner and the new database.
func (l *load) script(ctx context.Context, in io.Reader, out io.Writer, script string, args ...string) error {
	return l.run(ctx, in, out, script, append([]string{l.Name, l.staging}, args...)...)
}

// Tables returns how many tables an import would replace.
func (db Database) Tables(ctx context.Context) (int, error) {
	const count = `SELECT count(*) FROM pg_catalog.pg_stat_user_tables`
	var out strings.Builder
	if err := db.run(ctx, nil, &out, `sql --username="$1" --dbname="$1" --command="$2"`, db.Name, count); err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(out.String()))
}

// cleanTimeout is the time limit for deleting what an import has left. The next import tries again.
const cleanTimeout = time.Minute

// Import replaces the database. It loads the source into a new one, and only then exchanges their names. It
// returns what it has left out, in addition to owners, rights and tablespaces.
func (db Database) Import(ctx context.Context, from Source) (leftOut []string, err error) {
	prefix := "_import." + db.Name + "."
	staging := prefix + rand.Text()[:8]
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanTimeout)
		defer cancel()
		_ = db.run(ctx, nil, io.Discard, dropScript, staging)
	}()
	l := &load{Database: db, staging: staging}
	err = db.run(ctx, nil, io.Discard, dropScript+prepareScript, prefix, staging,
		postgres.CreateSQL(staging, db.Name), postgres.PrivateSQL(staging, db.Name), postgres.CollationsSQL)
	if err == nil {
		err = l.fill(ctx, from)
	}
	if err != nil {
		return nil, fmt.Errorf("nothing was changed: %w", err)
	}
	if err := l.script(ctx, nil, io.Discard, swapScript); err != nil {
		return nil, fmt.Errorf("switch to the new data (the database has either all old or all new data): %w", err)
	}
	return lists.Map(l.filter.leftOut, printable), nil
}

// fill makes the new database ready for its clients.
func (l *load) fill(ctx context.Context, from Source) error {
	var described strings.Builder
	err := l.script(ctx, nil, &described, targetScript)
	if err == nil {
		err = json.Unmarshal([]byte(described.String()), &l.filter.target)
	}
	if err != nil {
		return fmt.Errorf("read the server's roles and extensions: %w", err)
	}
	if err := from(ctx, l); err != nil {
		return err
	}
	l.Step("statistics")
	if err := l.script(ctx, nil, io.Discard, finishScript); err != nil {
		return err
	}
	return l.applySettings(ctx)
}

// targetScript prints the target for the database $1.
const targetScript = `sql --set=name="$1" <<'SQL'
SELECT json_build_object(
  'Roles', ARRAY(SELECT rolname FROM pg_roles),
  'Extensions', ARRAY(SELECT DISTINCT name FROM pg_available_extension_versions WHERE trusted OR NOT superuser),
  'Settings', (SELECT setconfig FROM pg_db_role_setting JOIN pg_database ON oid = setdatabase
    WHERE datname = :'name' AND setrole = 0))
SQL`

// dropScript deletes the databases and the stored archives whose names start with $1.
const dropScript = `rm -rf "$work/${1:?}"*
sql --set=prefix="$1" <<'SQL'
SELECT format('DROP DATABASE IF EXISTS %I WITH (FORCE)', datname) FROM pg_database WHERE starts_with(datname, :'prefix')
\gexec
SQL
`

// prepareScript creates the database $2. Dumps have rows for the tables of extensions such as PostGIS, which belong to
// the superuser. So a trigger opens these tables to the owner.
const prepareScript = `sql --command="$3" --command="$4"
sql --dbname="$2" --command="$5" --file=- <<'SQL'
CREATE FUNCTION pg_catalog.devctl_import() RETURNS event_trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE one regclass;
BEGIN
  FOR one IN SELECT unnest(extconfig) FROM pg_extension LOOP
    EXECUTE format('GRANT SELECT, INSERT, UPDATE, DELETE ON %s TO pg_database_owner', one);
  END LOOP;
END $$;
CREATE EVENT TRIGGER devctl_import ON ddl_command_end WHEN TAG IN ('CREATE EXTENSION') EXECUTE FUNCTION devctl_import();
SQL`

const finishScript = `sql --dbname="$2" --command='DROP FUNCTION pg_catalog.devctl_import() CASCADE'
sql --username="$1" --dbname="$2" --command=ANALYZE`

// swapScript gives the database $2 the name and the settings of $1, in one transaction. The first rename holds back new
// clients, and waits until the loop has disconnected the old ones.
const swapScript = `old=$(sql --set=name="$1" <<<"SELECT oid FROM pg_database WHERE datname = :'name'")
sql --single-transaction --set=name="$1" --set=new="$2" --set=aside="$2.old" --set=old="$old" --file=- <<'SQL' &
ALTER DATABASE :"name" RENAME TO :"aside";
ALTER DATABASE :"new" RENAME TO :"name";
SELECT oid AS id FROM pg_database WHERE datname = :'name' \gset
WITH merged AS (
  UPDATE pg_db_role_setting loaded SET setconfig = loaded.setconfig || own.setconfig FROM pg_db_role_setting own
  WHERE loaded.setdatabase = :id AND own.setdatabase = :old AND loaded.setrole = own.setrole RETURNING own.setrole)
UPDATE pg_db_role_setting SET setdatabase = :id WHERE setdatabase = :old AND setrole NOT IN (TABLE merged);
SQL
while kill -0 $! 2>/dev/null; do
  sql --command="SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datid = $old" || true
  sleep 0.2
done
wait $!`
