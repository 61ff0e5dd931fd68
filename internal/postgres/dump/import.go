package dump

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"devctl/internal/base/lists"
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
	argv := shell(script, append([]string{l.Name, l.staging}, args...)...)
	return l.run(ctx, Program{Argv: argv, Staging: l.staging}, in, out)
}

// Tables returns how many tables an import would replace.
func (db Database) Tables(ctx context.Context) (int, error) {
	const count = `SELECT count(*) FROM pg_catalog.pg_stat_user_tables`
	var out strings.Builder
	argv := shell(`sql --username="$1" --dbname="$1" --command="$2"`, db.Name, count)
	if err := db.run(ctx, Program{Argv: argv}, nil, &out); err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(out.String()))
}

// cleanTimeout is the time limit for deleting what an import has left. The next import tries again.
const cleanTimeout = time.Minute

// Import replaces the database. It loads the source into a new one, and only then exchanges their names. It
// returns what it has left out, in addition to owners, rights and tablespaces.
func (db Database) Import(ctx context.Context, from Source) (leftOut []string, err error) {
	l := &load{Database: db, staging: newStaging(db.Name)}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanTimeout)
		defer cancel()
		_ = l.privileged(ctx, Clean)
	}()
	err = l.privileged(ctx, Prepare)
	if err == nil {
		err = l.fill(ctx, from)
	}
	if err == nil && db.BeforeSwap != nil {
		err = db.BeforeSwap(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("nothing was changed: %w", err)
	}
	if err := l.privileged(ctx, Swap); err != nil {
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
	if err := l.script(ctx, nil, io.Discard, `sql --username="$1" --dbname="$2" --command=ANALYZE`); err != nil {
		return err
	}
	return l.applySettings(ctx)
}

// targetScript prints the target for the database $1.
const targetScript = `sql --username="$1" --dbname="$2" --set=name="$1" <<'SQL'
SELECT json_build_object(
  'Roles', ARRAY(SELECT rolname FROM pg_roles),
  'Extensions', ARRAY(SELECT DISTINCT name FROM pg_available_extension_versions WHERE trusted OR NOT superuser),
  'Settings', (SELECT setconfig FROM pg_db_role_setting JOIN pg_database ON oid = setdatabase
    WHERE datname = :'name' AND setrole = 0))
SQL`
