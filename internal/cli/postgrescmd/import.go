package postgrescmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/nodecmd"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/kinds"
	"devctl/internal/ops"
	"devctl/internal/ops/postgresops"
	"devctl/internal/postgres"
	"devctl/internal/postgres/dump"
)

func newImportCommand(sess *session.Session) *cobra.Command {
	return cmdutil.WithTimeout(&cobra.Command{
		Use:   "import NAME[/DATABASE] FILE|URL",
		Short: "Replace a database with a dump, or with one from another server",
		Long: `Loads a file or a directory of pg_dump in any format, or copies the database at a postgresql:// URL. A file may be
compressed. "-" reads the standard input. All objects then belong to the database's user. The import lists what it
leaves out, such as event triggers and the extensions of hosting providers.

The data goes into a new database, which replaces the old one at the end. Clients then reconnect. A failed import
changes nothing. If the database has tables, the command asks first.

If the database has migrations, its services stop just before that switch. The migrations then run again, and the
services start when they have succeeded. This continues if the command is interrupted.

A file of "postgres export --table" only changes its own tables, in one transaction. Missing ones are created. Existing
ones keep their definitions, and get the file's rows in place of theirs. Their clients wait meanwhile.`,
		Example: `  devctl postgres import shop shop.sql.gz
  devctl postgres import shop "$OLD_DATABASE_URL"
  docker compose exec -T db pg_dump -U postgres shop | devctl postgres import shop - --yes`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cobra.MatchAll(cmdutil.Exactly("NAME", "FILE"), namedFirst),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, from := args[0], args[1]
			switch scheme, _, isURL := strings.Cut(from, "://"); {
			case from == "-":
				return importStream(cmd, sess, name, sess.Streams.In, 0)
			case !isURL:
				return importFile(cmd, sess, name, from)
			case scheme != "postgres" && scheme != "postgresql":
				return cmdutil.Usagef(cmd, "a URL must start with postgresql://; for a download, run: "+
					"curl -fL URL | devctl postgres import %s - --yes", name)
			}
			source, err := dump.FromServer(from)
			if err != nil {
				return cmdutil.Usagef(cmd, "%v", err)
			}
			return runImport(cmd, sess, name, source)
		},
	})
}

func importFile(cmd *cobra.Command, sess *session.Session, name, path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	stat, err := file.Stat()
	if err != nil {
		return err
	}
	if stat.IsDir() {
		source, err := dump.FromFolder(os.DirFS(path))
		if err != nil {
			return fmt.Errorf("%s is a folder, but not one of pg_dump --format=directory: %w", path, err)
		}
		return runImport(cmd, sess, name, source)
	}
	return importStream(cmd, sess, name, file, stat.Size())
}

func importStream(cmd *cobra.Command, sess *session.Session, name string, file io.Reader, size int64) error {
	tables, file, err := dump.TablesIn(file)
	if err != nil {
		return fmt.Errorf("import into %s: %w", name, err)
	}
	return withTarget(cmd, sess, name, size, func(to importTarget) error {
		if len(tables) > 0 {
			return to.loadTables(tables, file)
		}
		return to.replace(dump.FromFile(file))
	})
}

func runImport(cmd *cobra.Command, sess *session.Session, name string, from dump.Source) error {
	return withTarget(cmd, sess, name, 0, func(to importTarget) error { return to.replace(from) })
}

// importTarget is the database that an import changes.
type importTarget struct {
	cmd   *cobra.Command
	sess  *session.Session
	on    session.Cluster
	name  string // as the user has written it
	db    dump.Database
	users []string // the services that use it
	size  int64    // of the source, or 0
}

func withTarget(cmd *cobra.Command, sess *session.Session, name string, size int64, use func(importTarget) error) error {
	ctx := cmd.Context()
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()

	users, err := sess.MayChange(ctx, c, kinds.Data{Kind: kinds.Database, Name: name})
	if err != nil {
		return err
	}
	db, _, err := openDatabase(ctx, sess, c, name)
	if err != nil {
		return err
	}

	if err := use(importTarget{cmd: cmd, sess: sess, on: c, name: name, db: db, users: users, size: size}); err != nil {
		return err
	}
	sess.Stack(c).BackUpImport(ctx)
	return nil
}

func (to importTarget) confirm(question string) error {
	if err := session.MayAsk(to.cmd, to.sess); err != nil {
		return err
	}
	return to.sess.Prompt().Confirm(to.cmd.Context(), view.WithUsers(question, to.users))
}

// load shows the progress of an import.
func (to importTarget) load(do func(dump.Database) error) error {
	show := to.sess.Display()
	defer show.Close()
	show.Start("Importing into " + to.name)

	to.db.Progress = showBytes(show, to.size)
	to.db.Step = show.Wait
	if err := do(to.db); err != nil {
		return fmt.Errorf("import into %s: %w", to.name, err)
	}
	show.Done("Imported into " + to.name)
	return nil
}

// replace imports a whole database.
func (to importTarget) replace(from dump.Source) error {
	ctx := to.cmd.Context()
	tables, err := to.db.Tables(ctx)
	if err != nil {
		return fmt.Errorf("read database %s: %w", to.name, err)
	}
	if tables > 0 {
		const question = "Replace database %s, with all data in its %s?"
		if err := to.confirm(fmt.Sprintf(question, to.name, ops.Count(tables, "table", "tables"))); err != nil {
			return err
		}
	}

	migrations := postgresops.Migrations{Database: to.name, Users: to.users}
	var leftOut []string
	err = to.load(func(db dump.Database) (err error) {
		migrations.Stack = to.sess.Stack(to.on) // with the display of the import
		db.BeforeSwap = migrations.Pause
		leftOut, err = db.Import(ctx, from)
		return err
	})
	unreleased := migrations.Release(ctx)
	if err != nil {
		return explain(err, to.name)
	}

	to.sess.Say("The user %s owns all objects. Owners, rights and tablespaces are not imported.", to.db.Name)
	if len(leftOut) > 0 {
		to.sess.Say("The import also left out:\n  %s", strings.Join(leftOut, "\n  "))
	}
	if unreleased != nil {
		return unreleased
	}

	defer to.sess.Display().Close()
	migrations.Stack = to.sess.Stack(to.on)
	return migrations.Await(ctx)
}

// loadTables imports a file of `postgres export --table`.
func (to importTarget) loadTables(tables []string, file io.Reader) error {
	ctx := to.cmd.Context()
	existing, err := to.db.Existing(ctx, tables)
	if err != nil {
		return fmt.Errorf("read database %s: %w", to.name, err)
	}
	if len(existing) == 0 {
		return explainTables(to.load(func(db dump.Database) error { return db.CreateTables(ctx, file) }))
	}

	names := strings.Join(existing, ", ")
	if missing := lists.Without(tables, existing); len(missing) > 0 {
		const text = "nothing was changed: database %s has %s, but lacks %s"
		return ops.WithNext(fmt.Errorf(text, to.name, names, strings.Join(missing, ", ")),
			"export and import the missing tables first, and then the others")
	}
	const question = "Replace all rows of %s in database %s? Other tables stay as they are."
	if err := to.confirm(fmt.Sprintf(question, names, to.name)); err != nil {
		return err
	}
	return explainTables(to.load(func(db dump.Database) error { return db.RefillTables(ctx, tables, file) }))
}

// explainTables is explain for an import of some tables. err may be nil.
func explainTables(err error) error {
	if err != nil && strings.Contains(err.Error(), "violates foreign key constraint") {
		return ops.WithNext(err, "nothing was changed: export both tables into one file, with --table for each")
	}
	return err
}

// explain adds the next step to the usual errors of an import.
func explain(err error, name string) error {
	switch text := err.Error(); {
	case strings.Contains(text, "ERROR:  extension \""), strings.Contains(text, "to create extension"):
		return ops.WithNext(err, "add it to devctl:postgres.extensions in the spec, and run %s", "up")
	case strings.Contains(text, "ERROR:  role \""):
		return ops.WithNext(err, "create it with %s", "postgres connect --superuser "+name+" -c 'CREATE ROLE NAME'")
	case strings.Contains(text, "unsupported version"), strings.Contains(text, "server version mismatch"):
		return ops.WithNext(err, "it comes from a newer PostgreSQL: import the SQL that its pg_dump --format=plain writes")
	case strings.Contains(text, "ERROR:  relation \""), strings.Contains(text, "ERROR:  type \""):
		return ops.WithNext(err, "an import starts empty, so dump the whole database, and exclude views of foreign tables; "+
			"to add a partial dump, use %s", "postgres connect "+name+" -v ON_ERROR_STOP=1 -1 -f - <FILE")
	}
	return err
}

func openDatabase(ctx context.Context, sess *session.Session, c session.Cluster, name string) (dump.Database, api.PostgresServer, error) {
	server, primary, err := findPrimary(ctx, c, name)
	enter := []string{"podman", "exec", "--interactive", postgres.Container(server.PostgresServer, primary.Number)}
	exec := func(ctx context.Context, p dump.Program, in io.Reader, out, errs io.Writer) (int, error) {
		return nodecmd.ExecOn(sess)(ctx, primary.Node, slices.Concat(enter, p.Argv), in, out, errs)
	}
	if !entersMembers(sess) {
		exec = execAsOperator(sess, server, primary.Node)
	}
	return dump.Database{Name: server.Database, Exec: exec, Progress: func(int64) {}}, server.PostgresServer, err
}

// showBytes returns a function that shows each new MiB. size may be 0.
func showBytes(show ops.Progress, size int64) func(int64) {
	var shown atomic.Int64
	return func(bytes int64) {
		switch mib := bytes >> 20; {
		case bytes == size:
			show.Wait("the server to load the file")
		case shown.Swap(mib) == mib:
		case size > 0:
			show.Wait(fmt.Sprintf("the data: %d of %d MiB", mib, size>>20))
		default:
			show.Wait(fmt.Sprintf("the data: %d MiB so far", mib))
		}
	}
}
