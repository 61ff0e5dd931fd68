// Package backupcmd has the commands for backups and for etcd's snapshots.
package backupcmd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/bytesize"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/stacks"
)

const (
	backupTimeout  = 15 * time.Minute
	restoreTimeout = time.Hour
)

func NewBackupCommand(sess *session.Session) *cobra.Command {
	return cmdutil.NewGroup(&cobra.Command{
		Use:   "backup",
		Short: "Back up and restore Redis, PostgreSQL and volumes",
		Long: `A backup has the data of a stack: its PostgreSQL servers, its Redis Cluster, its Redis servers, its volumes and its
generated secrets. If a part cannot be copied, the backup names it and has all the others.

The controllers take backups as devctl:backups says:

- On local, they are in a Docker volume that outlives the stack. "destroy" prints its name, and a new stack of the
  same name finds it.
- On your own servers, they are in your bucket. Without one, they are on the servers.
- On clouds, they are in your own bucket.

"devctl recover" creates a lost stack again from a backup.`,
		Example: `  devctl backup create
  devctl backup list
  devctl backup restore --latest`,
	}, newBackupCreateCommand(sess), newBackupSaveCommand(sess), newBackupListCommand(sess), newBackupFilesCommand(sess),
		newBackupRestoreCommand(sess), newBackupPruneCommand(sess),
		newBackupCheckCommand(sess), newBackupExportCommand(sess), newBackupVerifyCommand(sess), newBackupCancelCommand(sess))
}

// takeOptions are those of the commands that take a backup.
type takeOptions struct {
	full    bool
	timeout time.Duration
}

func (o *takeOptions) addFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&o.full, "full", false, "copy all data, and build on no earlier backup")
	cmdutil.AddTimeout(cmd, &o.timeout, backupTimeout, "time limit for the backup")
}

func newBackupCreateCommand(sess *session.Session) *cobra.Command {
	var opts takeOptions
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Create a backup now",
		Long: `Takes a backup and waits until it is complete. Old backups expire by the retention rule in devctl:backups.
If you interrupt devctl, the controllers continue.
If a part cannot be copied, it saves the others and exits with 1.`,
		Example: `  devctl backup create
  devctl backup create --timeout 1h`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runBackupCreate(cmd.Context(), sess, opts) },
	}
	opts.addFlags(cmd)
	return cmd
}

func newBackupSaveCommand(sess *session.Session) *cobra.Command {
	var opts takeOptions
	cmd := &cobra.Command{
		Use:   "save",
		Short: "Save a backup on this machine",
		Long: `Writes a backup to devctl's data directory, in backups/STACK, which keeps the last 28. You can copy that directory
elsewhere, or to the data directory of another machine: "list" and "restore" find backups there. Only you can read the
files. They are encrypted, except those of Redis in stacks that were created before devctl 0.3.`,
		Example: `  devctl backup save
  devctl -s prod backup save --timeout 1h`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runBackupSave(cmd.Context(), sess, opts) },
	}
	opts.addFlags(cmd)
	return cmd
}

func newBackupListCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the backups of a stack, the latest first",
		Long: `Lists all backups, wherever they are stored, and the parts that they lack. It also works for a destroyed stack.
While the controllers respond, it shows which ones they have verified.`,
		Example: `  devctl backup list
  devctl backup list -o json | jq -r '.[0].name'`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runBackupList(cmd.Context(), sess, format) },
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func runBackupList(ctx context.Context, sess *session.Session, format output.Format) error {
	catalog, err := sess.Backups()
	if err != nil {
		return err
	}
	all, unreadable, err := catalog.Survey(ctx)
	if err != nil {
		return err
	}

	addVerifications(ctx, sess, all)

	none := "There is no backup of stack %s."
	if len(unreadable) > 0 {
		none = "There is no readable backup of stack %s."
		sess.Warnf("the list is incomplete, because %s.", unreadable)
	}
	return sess.WriteList(format, all, backupGrid(all, sess.Now()), none, catalog.Spec.Stack)
}

// backupGrid only has the columns of verifications and missing parts if a backup has some.
func backupGrid(all []backups.Stored, now time.Time) *output.Grid {
	verified := slices.ContainsFunc(all, func(b backups.Stored) bool { return !b.Verification.Time.IsZero() })
	header := []string{"NAME", "AGE", "CONTENTS", "SIZE", "WHERE"}
	if verified {
		header = append(header, "VERIFIED")
	}
	if slices.ContainsFunc(all, func(b backups.Stored) bool { return len(b.Missing) > 0 }) {
		header = append(header, "LACKS")
	}

	g := output.NewGrid(header...)
	for _, b := range all {
		contents := view.Contents(b.Keys, len(b.Volumes), len(b.Postgres))
		if b.Replaced {
			contents += "; only replaced data: " + backup.JoinParts(b.Parts())
		}
		if parts := b.UncheckedParts(); len(parts) > 0 {
			contents += "; unchecked: " + backup.JoinParts(parts)
		}
		if len(b.OldDumps) > 0 {
			contents += "; old dump: " + strings.Join(b.OldDumps, ", ")
		}

		row := []string{b.Name, view.Age(now.Sub(b.Time)), contents, bytesize.Rounded(b.Size), b.Where}
		if verified {
			row = append(row, verificationText(b.Verification, now))
		}
		row = append(row, backup.JoinParts(b.MissingParts()))
		g.Row(row[:len(header)]...)
	}
	return g
}

func runBackupCreate(ctx context.Context, sess *session.Session, opts takeOptions) error {
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()

	var where string
	var keyErr error              // the backup is still better than none
	if sess.Global.Access == "" { // a user of --access may have no spec
		catalog, err := sess.Backups()
		if err != nil {
			return err
		}
		where = " It is in " + catalog.KeptIn() + "."
		_, keyErr = sess.KeepBackupKey(ctx, catalog.Spec)
	}
	show := sess.Display()
	defer show.Close()
	create := backups.Create
	if opts.full {
		create = backups.CreateFull
	}
	done, err := create(ctx, sess.Stack(c), opts.timeout)
	if err != nil && done.Missing == "" {
		return err
	}
	show.Close()
	warnOfUnchecked(sess, done.Unchecked)
	warnOfOldDumps(sess, done.OldDumps)
	if done.Keys == 0 && done.Unchecked == "" && done.Volumes+done.Postgres == 0 && err == nil {
		sess.Say("Stack %s has no data, so there is nothing to back up.", sess.Global.Stack)
		return nil
	}
	contents := view.Contents(done.Keys, done.Volumes, done.Postgres)
	sess.Say("Backup %s of stack %s has %s.%s", done.Backup, sess.Global.Stack, contents, where)
	return errors.Join(err, keyErr)
}

func runBackupSave(ctx context.Context, sess *session.Session, opts takeOptions) error {
	catalog, err := sess.Backups()
	if err != nil {
		return err
	}
	spec, dir := catalog.Spec, catalog.Dir()
	c, _, err := sess.Reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()

	wrapped, err := sess.KeepBackupKey(ctx, spec)
	if err != nil {
		return err
	}
	if !wrapped {
		sess.Say("The key for the backups is in %s. Another machine needs it to read them.", backups.KeysOf(catalog.Home, spec.Stack))
	}
	show := sess.Display()
	defer show.Close()
	info, err := backups.Save(ctx, sess.Stack(c), dir, sess.Now(), opts.full, opts.timeout, func(keys int64) { show.Wait(view.KeyCount(keys) + " so far") })
	if err != nil {
		return err
	}
	sess.Say("Backup %s of stack %s has %s. It is in %s. Keep it secret.", info.Name, spec.Stack, view.Contents(info.Keys(), len(info.Volumes), len(info.Postgres)), dir)
	warnOfUnchecked(sess, info.Unchecked())
	warnOfOldDumps(sess, info.OldDumpsWarning())
	if len(info.Missing) > 0 {
		return ops.WithNext(errors.New(info.Lacks()), "%s shows the state of the stack", "status")
	}
	return nil
}

// warnOfUnchecked prints the description of a backup's unchecked parts, if it has any.
func warnOfUnchecked(sess *session.Session, text string) {
	if text != "" {
		sess.Warnf("%s. %s loads it into its engine.", text, sess.Command("backup check"))
	}
}

// warnOfOldDumps prints which backup commands did not run, if there are any.
func warnOfOldDumps(sess *session.Session, text string) {
	if text != "" {
		sess.Warnf("%s.", text)
	}
}

func newBackupCancelCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "cancel",
		Short: "End the running backup, restore, deletion or move",
		Long: `Ends the running backup, kills its backup commands, and lets paused services continue. Earlier backups stay.
If the schedule is due, the controllers try again after 10 minutes.

It also ends each deletion, restore, import and move that "status" lists, and starts the services that "destroy" has
stopped. Half-replaced keys come back from their backup. If that is not possible, another cancel opens them as they are.`,
		Example:     `  devctl backup cancel`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return sess.WithControllers(cmd.Context(), func(c session.Cluster, _ *stacks.Outputs) error {
				before, _ := ops.Ask(cmd.Context(), c.Drops) // it only names what ends
				task, err := ops.Ask(cmd.Context(), c.CancelBackup)
				if err != nil {
					return err
				}

				for _, d := range api.ToCancel(before, task.Backup != "") {
					sess.Say("Cancelled %s.", d.Operation())
				}
				if task.Backup != "" {
					sess.Say("Cancelled backup %s. %s takes another one.", task.Backup, sess.Command("backup create"))
				}
				return nil
			})
		},
	}
}
