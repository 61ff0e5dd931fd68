package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/backup"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/ops"
	"devctl/internal/ops/backupcheck"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/host"
	"devctl/internal/ops/secrets"
	"devctl/stacks"
)

func newBackupCheckCommand(sess *session.Session) *cobra.Command {
	var opts openOptions
	cmd := &cobra.Command{
		Use:   "check [NAME]",
		Short: "Test that a backup can be restored",
		Long: `Restores each part of the latest backup, or of the named one, into a temporary container on this machine. Redis
loads its keys, restic verifies each file of a volume, and PostgreSQL starts and reads all tables.

It needs Docker. It does not contact the stack, which may be gone. It exits with 1 if a part is damaged or missing.
Without a name, PostgreSQL is restored to its last archived commit.`,
		Example: `  devctl backup check
  devctl backup check 20261121T075600.123Z -o json
  devctl backup check --from aws://eu-central-1/example-backups/prod --key prod.key`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.AtMostOne("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return opts.run(cmd.Context(), sess, append(args, "")[0], "can be restored", backupcheck.Backup.Check)
		},
	}
	opts.addFlags(cmd)
	return cmdutil.WithTimeout(cmd)
}

func newBackupExportCommand(sess *session.Session) *cobra.Command {
	var opts openOptions
	var folder string
	cmd := &cobra.Command{
		Use:   "export [NAME] --to FOLDER",
		Short: "Write a backup as plain files",
		Long: `Writes the latest backup, or the named one, into a new directory. Each Redis shard and server becomes an RDB file, each
volume a tar file, and each PostgreSQL server a data directory. It also writes the secrets that the services had, and
the project's secret variables. The files are not encrypted.
With flags for parts, it only writes these, by default from the latest backup that has them.

Volumes and PostgreSQL need Docker. It does not contact the stack, which may be gone. If a part is damaged or missing,
it writes the others and exits with 1. Without a name, PostgreSQL has its last archived commit.`,
		Example: `  devctl backup export --to ./export
  devctl backup export --volume uploads --to ./export
  devctl backup export 20261121T075600.123Z --from ./prod --key prod.key --to ./export`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.AtMostOne("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if folder == "" {
				return cmdutil.Usagef(cmd, "--to is missing: name a new folder for the files")
			}
			export := func(b backupcheck.Backup, ctx context.Context) (backupcheck.Report, error) {
				return exportBackup(ctx, sess, b, folder, opts.from)
			}
			return opts.run(cmd.Context(), sess, append(args, "")[0], "is in "+folder+", without encryption", export)
		},
	}
	cmd.Flags().StringVar(&folder, "to", "", "write the files into this new or empty `FOLDER`")
	opts.only.addFlags(cmd, "export")
	opts.addFlags(cmd)
	return cmdutil.WithTimeout(cmd)
}

// exportBackup writes a backup into a folder that git and builds leave out.
func exportBackup(ctx context.Context, sess *session.Session, b backupcheck.Backup, folder, from string) (report backupcheck.Report, err error) {
	if err := backupcheck.CheckEmpty(folder); err != nil {
		return report, err
	}
	if err := os.MkdirAll(filepath.Dir(filepath.Clean(folder)), 0o700); err != nil {
		return report, fmt.Errorf("create the folder: %w", err)
	}
	if len(b.Only) == 0 {
		b.Variables = projectVariables(sess, from)
	}

	err = sess.KeepOutOfGit(folder, func() (err error) {
		report, err = b.Export(ctx, folder)
		return err
	})
	return report, err
}

// projectVariables reads the secret variables of the backup's stack as a .env file. It is nil if there are none,
// or if the backups are not those of a stack in this project.
func projectVariables(sess *session.Session, from string) func() ([]byte, error) {
	owner := *sess
	owner.Global.Stack = cmp.Or(from, sess.Global.Stack)
	spec, err := owner.Spec()
	if err != nil {
		return nil
	}

	values, err := spec.SecretVariables()
	if err == nil && len(values) == 0 {
		return nil
	}
	return func() ([]byte, error) { return []byte(secrets.FormatVariables(values)), err }
}

// openOptions are those of the commands that open a backup without its stack.
type openOptions struct {
	from, key string
	format    output.Format
	only      selection
}

func (o *openOptions) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.from, "from", "", "use the backups of this `SOURCE`: a stack, a bucket or a directory")
	cmd.Flags().StringVar(&o.key, "key", "", "read the key of the backups from `FILE`")
	cmdutil.AddFormat(cmd, &o.format)
}

// operation is a check or an export.
type operation func(backupcheck.Backup, context.Context) (backupcheck.Report, error)

// run prints the result for each part. success ends the last sentence.
func (o openOptions) run(ctx context.Context, sess *session.Session, name, success string, do operation) error {
	b, err := o.open(ctx, sess, name)
	if err != nil {
		return err
	}
	show := sess.Display()
	b.Show = show
	report, err := do(b, ctx)
	show.Close()
	if err != nil {
		return err
	}
	if err := sess.Write(o.format, report, reportLines(report)...); err != nil {
		return err
	}
	if err := report.Err(); err != nil {
		const next = "their rows say why; if data is damaged or missing, %s shows other backups, and %s takes a new one"
		return ops.WithNext(err, next, "backup list", "backup create --full")
	}
	warnOfOldDumps(sess, b.Info.OldDumpsWarning())
	sess.Say("Backup %s (%s old) %s.", report.Backup, view.Age(sess.Now().Sub(b.Info.Time)), success)
	return nil
}

func reportLines(report backupcheck.Report) []string {
	g := output.NewGrid("PART", "RESULT", "DETAILS")
	for _, p := range report.Parts {
		result := "ok"
		if p.Error != "" {
			result = "failed"
		}
		g.Row(p.Part, result, cmp.Or(p.Error, p.Contents, p.Path))
	}
	return g.Lines()
}

// open finds the named backup, or the latest one.
func (o openOptions) open(ctx context.Context, sess *session.Session, name string) (b backupcheck.Backup, err error) {
	home, err := host.DataDir(sess.Getenv)
	if err != nil {
		return b, err
	}
	spec := &stacks.Spec{} // a bucket or a folder needs no project
	if o.from == "" {
		if spec, err = sess.Spec(); err != nil {
			return b, err
		}
	}
	catalog, err := source(ctx, sess, spec, home, o.from)
	if err != nil {
		return b, err
	}
	stored, err := findBackup(ctx, catalog, name, o.only.parts())
	if err != nil {
		return b, err
	}
	b = backupcheck.Backup{Info: stored.Info, Only: o.only.parts(), Scratch: sess.Host.Scratch, Packages: catalog.Spec.Packages}
	if names, set := catalog.Spec.Settings[postgreshost.SettingExtensions].(*[]string); set {
		b.Extensions = *names
	}
	known, err := sess.BackupKeys(ctx, catalog)
	if err != nil {
		return b, err
	}
	if b.Keys, err = o.keys(known); err != nil {
		return b, err
	}
	b.Files, err = catalog.Reader(ctx, stored)
	if err == nil && name == "" {
		err = b.CatchUp(ctx)
	}
	return b, err
}

// keys adds the key of --key to those of this machine, and returns how to find one.
func (o openOptions) keys(known backups.Keys) (find func(id string) (string, error), err error) {
	if o.key != "" {
		err = known.Import(o.key)
	}
	return func(id string) (string, error) {
		key, err := known.Read(id)
		if err != nil {
			return "", fmt.Errorf("%w; %s", err, backups.GiveKey)
		}
		return key, nil
	}, err
}

// findBackup is like a restore's choice. Without parts, it also returns a backup that lacks some.
func findBackup(ctx context.Context, catalog backups.Catalog, name string, parts []backup.Part) (backups.Stored, error) {
	if len(parts) > 0 {
		return catalog.Choose(ctx, name, parts)
	}

	all, _, err := catalog.Survey(ctx)
	if err != nil {
		return backups.Stored{}, err
	}
	all = backups.Candidates(all, name)
	at := slices.IndexFunc(all, func(b backups.Stored) bool { return name == "" || b.Name == name })
	if at < 0 {
		err = fmt.Errorf("there is no %s of stack %q", strings.TrimSpace("backup "+name), catalog.Spec.Stack)
		return backups.Stored{}, ops.WithNext(err, "%s shows the backups, and --from names another place", "backup list")
	}
	return all[at], nil
}
