package dump

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"devctl/internal/base/lists"
)

// tablesMark starts a dump that only has some tables. Their names follow as a JSON list. The file itself says so,
// because an import with a forgotten flag would replace a whole database with one table.
const tablesMark = "-- devctl: only the tables "

// DumpTables writes some tables with their partitions. They are named as in SQL. The end of file's name says whether to
// compress them.
func (db Database) DumpTables(ctx context.Context, names []string, file string, to io.Writer) error {
	if strings.HasSuffix(file, ".dump") {
		return errors.New("single tables are written as SQL, so the file's name must end in .sql or .sql.gz")
	}
	if strings.HasSuffix(file, ".gz") {
		packed := gzip.NewWriter(to)
		if err := db.DumpTables(ctx, names, "", packed); err != nil {
			return err
		}
		return packed.Close()
	}

	tables, err := db.askAbout(ctx, names, withPartitionsSQL)
	if err != nil {
		return fmt.Errorf("find the tables: %w", err)
	}
	if _, err := io.WriteString(to, tablesMark+jsonList(tables)+"\n"); err != nil {
		return fmt.Errorf("write the dump: %w", err)
	}
	options := lists.Map(tables, func(table string) string { return "--table=" + table })
	return db.dump(ctx, to, append(options, "--strict-names")...)
}

// withPartitionsSQL returns the full names of tables and their partitions. It fails for anything else, such as a view,
// and for a table that others inherit from, such as one of TimescaleDB.
const withPartitionsSQL = `SELECT set_config('devctl.tables', :'tables', false) AS unused \gset
DO $$ DECLARE name text; BEGIN
  FOR name IN SELECT json_array_elements_text(current_setting('devctl.tables')::json) LOOP
    IF NOT EXISTS (SELECT FROM pg_class WHERE oid = to_regclass(name) AND relkind IN ('r', 'p')) THEN
      RAISE 'there is no table %', name USING HINT = 'Write it as in SQL: orders, sales.orders or ''"Order"''.';
    END IF;
    IF EXISTS (SELECT FROM pg_inherits JOIN pg_class ON oid = inhrelid WHERE inhparent = to_regclass(name) AND NOT relispartition) THEN
      RAISE 'table % has rows in child tables', name USING HINT = 'Export the whole database.';
    END IF;
  END LOOP;
END $$;
SELECT json_agg(DISTINCT (pg_identify_object('pg_class'::regclass, id, 0)).identity)
FROM json_array_elements_text(:'tables') name,
  LATERAL (SELECT name::regclass UNION SELECT relid FROM pg_partition_tree(name::regclass)) tree (id)`

// Existing returns those of the tables that the database has.
func (db Database) Existing(ctx context.Context, tables []string) ([]string, error) {
	return db.askAbout(ctx, tables, `SELECT to_json(ARRAY(
  SELECT name FROM json_array_elements_text(:'tables') name WHERE to_regclass(name) IS NOT NULL))`)
}

// askAbout runs SQL that turns the JSON list :'tables' into another one.
func (db Database) askAbout(ctx context.Context, tables []string, sql string) (answer []string, err error) {
	const script = `sql --username="$1" --dbname="$1" --set=tables="$2" --set=SHOW_CONTEXT=never <<<"$3"`
	var out bytes.Buffer
	if err := db.run(ctx, Program{Argv: shell(script, db.Name, jsonList(tables), sql)}, nil, &out); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(out.Bytes(), &answer); err != nil {
		return nil, fmt.Errorf("read the server's answer: %w", err)
	}
	return answer, nil
}

func jsonList(names []string) string {
	text, _ := json.Marshal(names) // strings always work
	return string(text)
}

// TablesIn returns the tables in a file of DumpTables, and none for any other file. whole reads the file from its start.
func TablesIn(file io.Reader) (tables []string, whole io.Reader, err error) {
	var head bytes.Buffer
	data, err := uncompressed(io.TeeReader(file, &head))
	if err != nil {
		return nil, nil, err
	}
	whole = io.MultiReader(&head, file)
	if !startsWith(data, tablesMark) {
		return nil, whole, nil
	}

	line, err := data.ReadBytes('\n')
	if err != nil {
		return nil, nil, fmt.Errorf("read the file's first line: %w", err)
	}
	err = json.Unmarshal(line[len(tablesMark):], &tables)
	if err != nil || len(tables) == 0 || printable(strings.Join(tables, "")) != strings.Join(tables, "") {
		return nil, nil, errors.New("the list of tables in the file's first line is damaged")
	}
	return tables, whole, nil
}

// CreateTables adds the tables in a file of DumpTables to the database, in one transaction.
func (db Database) CreateTables(ctx context.Context, file io.Reader) error {
	return db.importTables(ctx, newTables, nil, file)
}

// RefillTables replaces the rows of tables with those in a file of DumpTables, in one transaction. The tables keep
// their definitions, so the views and the foreign keys that name them stay.
func (db Database) RefillTables(ctx context.Context, tables []string, file io.Reader) error {
	return db.importTables(ctx, rowsOnly, tables, file)
}

// loadTables is loadSQL for the database itself. It first runs the SQL $5 for the tables $4.
const loadTables = `sql --username="$1" --dbname="$1" --set=tables="$4" --set=SHOW_CONTEXT=never \
  --file=<(printf %s "$5") --command="\\restrict $3" --file=- >/dev/null`

// importTables only sends the commit after a complete file. psql's --single-transaction would also commit if its input
// breaks off.
func (db Database) importTables(ctx context.Context, what scope, emptied []string, file io.Reader) error {
	data, err := uncompressed(io.TeeReader(file, &counter{report: db.Progress}))
	if err != nil {
		return err
	}

	l := &load{Database: db, filter: filter{scope: what}}
	send := func(w io.Writer) error {
		if err := adapt(w, data, &l.filter); err != nil {
			return err
		}
		_, err := io.WriteString(w, commitTablesSQL)
		return err
	}
	err = l.feed(ctx, loadTables, send, jsonList(append([]string{}, emptied...)), beginTablesSQL)
	if err != nil {
		return fmt.Errorf("the tables have either all old or all new rows: %w", err)
	}
	return nil
}

// beginTablesSQL empties :'tables'. Until the commit, it suspends what would change other tables or refuse rows:
// foreign keys, triggers and row security. Only a superuser could use session_replication_role for that.
const beginTablesSQL = `BEGIN;
SET search_path = '';
SET lock_timeout = '30s';
CREATE TEMP TABLE emptied AS SELECT name::regclass AS id FROM json_array_elements_text(:'tables') name;
SELECT format('LOCK TABLE %s', id) FROM emptied \gexec
DO $$ DECLARE other regclass; BEGIN
  SELECT inhrelid INTO other FROM pg_inherits WHERE inhparent IN (TABLE pg_temp.emptied) AND inhrelid NOT IN (TABLE pg_temp.emptied);
  IF FOUND THEN
    RAISE 'the file lacks the partition %, which would keep its rows', other USING HINT = 'Detach or drop it first.';
  END IF;
END $$;
CREATE TEMP TABLE suspended (suspend, resume) AS
  SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname),
    format('ALTER TABLE %s ADD CONSTRAINT %I %s; COMMENT ON CONSTRAINT %2$I ON %1$s IS %4$L',
      conrelid::regclass, conname, pg_get_constraintdef(oid), obj_description(oid, 'pg_constraint'))
  FROM pg_constraint
  WHERE contype = 'f' AND conparentid = 0 AND (conrelid IN (TABLE emptied) OR confrelid IN (TABLE emptied))
UNION ALL
  SELECT format('ALTER TABLE ONLY %s DISABLE TRIGGER %I', tgrelid::regclass, tgname),
    format('ALTER TABLE ONLY %s ENABLE %s TRIGGER %I',
      tgrelid::regclass, CASE tgenabled WHEN 'A' THEN 'ALWAYS' END, tgname)
  FROM pg_trigger WHERE NOT tgisinternal AND tgenabled IN ('O', 'A') AND tgrelid IN (TABLE emptied)
UNION ALL
  SELECT format('ALTER TABLE %s NO FORCE ROW LEVEL SECURITY', oid::regclass),
    format('ALTER TABLE %s FORCE ROW LEVEL SECURITY', oid::regclass)
  FROM pg_class WHERE relforcerowsecurity AND oid IN (TABLE emptied);
SELECT suspend FROM suspended \gexec
SELECT format('TRUNCATE ONLY %s', id) FROM emptied JOIN pg_class ON oid = id WHERE relkind = 'r' \gexec
`

// commitTablesSQL fails if the new rows break a foreign key.
const commitTablesSQL = `
DO $$ DECLARE step text; BEGIN FOR step IN SELECT resume FROM pg_temp.suspended LOOP EXECUTE step; END LOOP; END $$;
COMMIT;
`

// scope says which part of a dump an import loads.
type scope int

const (
	wholeDatabase scope = iota
	newTables           // definitions and rows, next to other tables
	rowsOnly            // into tables that exist
)

var (
	setSequence = statement(`SELECT pg_catalog\.setval\(('.*'), (-?\d+), (true|false)\);`)
	loadsRows   = statement(`(?:COPY|SET|SELECT pg_catalog\.set_config)\b`)
	lockTimeout = statement(`SET lock_timeout\b`)
)

// advanceSequence never sets a sequence back: other tables may use it, and a rollback does not undo setval.
const advanceSequence = `SELECT pg_catalog.setval(seqrelid, $2, $3) FROM pg_catalog.pg_sequence ` +
	`WHERE seqrelid = $1::regclass ` +
	`AND coalesce(($2::numeric - pg_catalog.pg_sequence_last_value(seqrelid)) * seqincrement > 0, true);`

// apply returns what runs in place of a statement in a dump of tables, or "".
func (s scope) apply(sql string) string {
	switch {
	case setSequence.MatchString(sql):
		return setSequence.ReplaceAllString(sql, advanceSequence)
	case lockTimeout.MatchString(sql), s == rowsOnly && !loadsRows.MatchString(sql):
		return ""
	}
	return sql
}
