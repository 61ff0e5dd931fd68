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

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/nodecmd"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/kinds"
	"devctl/internal/ops"
	"devctl/internal/postgres"
	"devctl/internal/postgres/dump"
)

func newImportCommand(d *session.Session) *cobra.Command {
	return cmdutil.WithTimeout(&cobra.Command{
		Use:   "import NAME[/DATABASE] FILE|URL",
		Short: "Replace a database with a dump, or with one from another server",
		Long: `Loads a file or a directory of pg_dump in any format, or copies the database at a postgresql:// URL. A file may be
compressed. "-" reads the standard input. All objects then belong to the database's user. The import lists what it
leaves out, such as event triggers and the extensions of hosting providers.

The data goes into a new database, which replaces the old one at the end. Clients then reconnect. A failed import
changes nothing. If the database has tables, the command asks first.`,
		Example: `  devctl postgres import shop shop.sql.gz
  devctl postgres import shop "$OLD_DATABASE_URL"
  docker compose exec -T db pg_dump -U postgres shop | devctl postgres import shop - --yes`,
		Args: cobra.MatchAll(cmdutil.Exactly("NAME", "FILE"), namedFirst),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, from := args[0], args[1]
			switch scheme, _, isURL := strings.Cut(from, "://"); {
			case from == "-":
				return runImport(cmd, d, name, dump.FromFile(d.Streams.In), 0)
			case !isURL:
				return importFile(cmd, d, name, from)
			case scheme != "postgres" && scheme != "postgresql":
				return cmdutil.Usagef(cmd, "a URL must start with postgresql://; for a download, run: "+
					"curl -fL URL | devctl postgres import %s - --yes", name)
			}
			source, err := dump.FromServer(from)
			if err != nil {
				return cmdutil.Usagef(cmd, "%v", err)
			}
			return runImport(cmd, d, name, source, 0)
		},
	})
}

func importFile(cmd *cobra.Command, d *session.Session, name, path string) error {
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
		return runImport(cmd, d, name, source, 0)
	}
	return runImport(cmd, d, name, dump.FromFile(file), stat.Size())
}

// runImport gets the size of the source, or 0.
func runImport(cmd *cobra.Command, d *session.Session, name string, from dump.Source, size int64) error {
	ctx := cmd.Context()
	c, _, err := d.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()

	users, err := d.MayChange(ctx, c, kinds.Data{Kind: kinds.Database, Name: name})
	if err != nil {
		return err
	}
	db, err := openDatabase(ctx, d, c, name)
	if err != nil {
		return err
	}

	tables, err := db.Tables(ctx)
	if err != nil {
		return fmt.Errorf("read database %s: %w", name, err)
	}
	if tables > 0 {
		if err := session.MayAsk(cmd, d); err != nil {
			return err
		}
		question := fmt.Sprintf("Replace database %s, with all data in its %s?", name, ops.Count(tables, "table", "tables"))
		if err := d.Prompt().Confirm(ctx, view.WithUsers(question, users)); err != nil {
			return err
		}
	}
	show := d.Display()
	defer show.Close()
	show.Start("Importing into " + name)
	db.Progress, db.Step = showBytes(show, size), show.Wait
	leftOut, err := db.Import(ctx, from)
	if err != nil {
		return explain(fmt.Errorf("import into %s: %w", name, err), name)
	}
	show.Done("Imported into " + name)
	show.Close()
	d.Say("The user %s owns all objects. Owners, rights and tablespaces are not imported.", db.Name)
	if len(leftOut) > 0 {
		d.Say("The import also left out:\n  %s", strings.Join(leftOut, "\n  "))
	}
	return nil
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

func openDatabase(ctx context.Context, d *session.Session, c session.Cluster, name string) (dump.Database, error) {
	server, primary, err := findPrimary(ctx, c, name)
	enter := []string{"podman", "exec", "--interactive", postgres.Container(server.PostgresServer, primary.Number)}
	exec := func(ctx context.Context, p dump.Program, in io.Reader, out, errs io.Writer) (int, error) {
		return nodecmd.ExecOn(d)(ctx, primary.Node, slices.Concat(enter, p.Argv), in, out, errs)
	}
	if !entersMembers(d) {
		exec = execAsOperator(d, server, primary.Node)
	}
	return dump.Database{Name: server.Database, Exec: exec, Progress: func(int64) {}}, err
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
