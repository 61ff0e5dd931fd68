package postgrescmd

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"devctl/internal/base/atomicfile"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/kinds"
)

func newExportCommand(d *session.Session) *cobra.Command {
	return cmdutil.WithTimeout(&cobra.Command{
		Use:     "export NAME[/DATABASE] [FILE]",
		Aliases: []string{"dump"},
		Short:   "Write a database to a file",
		Long: `Runs the server's own pg_dump, and writes SQL to a file or to the standard output. A name that ends in .gz gets
compressed SQL, and one that ends in .dump an archive for pg_restore. The file only appears when it is complete.

The dump has no owners and no rights, so any user can load it into any server. An operator dumps as the database's
owner, and needs an admin if that user cannot read a table.`,
		Example: `  devctl postgres export shop shop.dump
  devctl postgres export shop/reports | less`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 {
				return namedFirst(cmd, args)
			}
			return cobra.MatchAll(cmdutil.Exactly("NAME", "FILE"), namedFirst)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			path := "-"
			if len(args) > 1 {
				path = args[1]
			}
			if err := runDump(cmd.Context(), d, args[0], path); err != nil {
				return fmt.Errorf("dump %s: %w", args[0], err)
			}
			return nil
		},
	})
}

func runDump(ctx context.Context, d *session.Session, name, path string) error {
	if stat, err := os.Lstat(path); err == nil && !stat.Mode().IsRegular() && path != "-" {
		return fmt.Errorf("%s is not a regular file; without FILE, the dump goes to the standard output", path)
	}

	c, _, err := d.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()

	d.WarnOfOwner(ctx, kinds.Data{Kind: kinds.Database, Name: name})
	db, err := openDatabase(ctx, d, c, name)
	if err != nil {
		return err
	}
	if path == "-" { // progress would disturb a pager
		return db.Dump(ctx, path, d.Streams.Out)
	}
	show := d.Display()
	defer show.Close()
	show.Start("Dumping " + name)
	db.Progress = showBytes(show, 0)
	err = atomicfile.Fill(path, 0o600, func(file *os.File) error { return db.Dump(ctx, path, file) })
	if err == nil {
		d.KeepOutOfGit(path)
		show.Done("Dumped " + name + " to " + path)
	}
	return err
}
