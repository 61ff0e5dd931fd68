package dump

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"regexp"
	"strings"

	"devctl/internal/postgres"
)

// Step is a part of an import that needs the superuser. Its script is fixed, so operators may ask for it.
type Step string

// The steps of an import, in their order.
const (
	Prepare Step = "prepare" // creates the new database and its folder
	Swap    Step = "swap"    // gives it the name of the old one
	Clean   Step = "clean"   // deletes what is left
)

// stagingPrefix starts the names of all new databases for an import into this one.
func stagingPrefix(database string) string { return "_import." + database + "." }

func newStaging(database string) string { return stagingPrefix(database) + rand.Text()[:8] }

var stagingID = regexp.MustCompile(`^[A-Z2-7]{8}$`)

// CheckStaging refuses a name that no import into the database has. It becomes part of paths and statements.
func CheckStaging(database, staging string) error {
	if id, found := strings.CutPrefix(staging, stagingPrefix(database)); !found || !stagingID.MatchString(id) {
		return fmt.Errorf("%.80q is not an import into %s", staging, database)
	}
	return nil
}

// catalogOnly keeps the superuser from calling functions of the owner, who can set the search path of a database.
const catalogOnly = `PGOPTIONS+=' -c search_path=pg_catalog'` + "\n"

// Command returns the program of a step for the primary's container. staging is the name of the new database.
func (step Step) Command(database, staging string) ([]string, error) {
	if err := CheckStaging(database, staging); err != nil {
		return nil, err
	}
	switch step {
	case Prepare:
		return shell(catalogOnly+dropScript+prepareScript, stagingPrefix(database), staging,
			postgres.CreateSQL(staging, database), postgres.PrivateSQL(staging, database), postgres.CollationsSQL), nil
	case Swap:
		return shell(catalogOnly+swapScript, database, staging), nil
	case Clean:
		return shell(catalogOnly+dropScript, staging), nil
	}
	return nil, fmt.Errorf("%.80q is not a step of an import", step)
}

// privileged runs a step.
func (l *load) privileged(ctx context.Context, step Step) error {
	argv, err := step.Command(l.Name, l.staging)
	if err != nil {
		return err
	}
	return l.run(ctx, Program{Argv: argv, Staging: l.staging, Step: step}, nil, io.Discard)
}

// dropScript deletes the databases and the stored archives whose names start with $1.
const dropScript = `rm -rf "$work/${1:?}"*
sql --set=prefix="$1" <<'SQL'
SELECT format('DROP DATABASE IF EXISTS %I WITH (FORCE)', datname) FROM pg_database WHERE starts_with(datname, :'prefix')
\gexec
SQL
`

// prepareScript creates the database $2 and its folder. Dumps have rows for the tables of extensions such as PostGIS,
// which belong to the superuser. So a trigger opens these tables to the owner, while the database has this name.
const prepareScript = `mkdir "$work/$2"
sql --command="$3" --command="$4"
sql --dbname="$2" --command="$5" --file=- <<'SQL'
CREATE FUNCTION pg_catalog.devctl_import() RETURNS event_trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE one regclass;
BEGIN
  FOR one IN SELECT unnest(extconfig) FROM pg_extension WHERE starts_with(current_database(), '_import.') LOOP
    EXECUTE format('GRANT SELECT, INSERT, UPDATE, DELETE ON %s TO pg_database_owner', one);
  END LOOP;
END $$;
CREATE EVENT TRIGGER devctl_import ON ddl_command_end WHEN TAG IN ('CREATE EXTENSION') EXECUTE FUNCTION devctl_import();
SQL`

// swapScript gives the database $2 the name and the settings of $1, in one transaction. The first rename holds back new
// clients, and waits until the loop has disconnected the old ones.
const swapScript = `sql --dbname="$2" --command='DROP FUNCTION pg_catalog.devctl_import() CASCADE'
old=$(sql --set=name="$1" <<<"SELECT oid FROM pg_database WHERE datname = :'name'")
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
