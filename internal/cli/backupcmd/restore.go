package backupcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
)

func newBackupRestoreCommand(sess *session.Session) *cobra.Command {
	var flags choiceFlags
	var noBackup bool
	var only selection
	var path string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "restore NAME",
		Short: "Restore a backup",
		Long: `Restores all parts of a backup, or only those that the flags name. --latest takes the latest backup with their data.
A part that the backup lacks stays as it is, and devctl prints the command that restores it from an earlier one.
The exit code is then 1.

--at takes the last backup up to a time, such as "yesterday", "3h ago" or 2026-11-21T07:56:00Z. All parts come back as
they were in that backup.

--from-stack takes a backup of another stack of the project. The data passes through this machine, but not its disk.
PostgreSQL and Redis servers keep the passwords of the selected stack. A database in a volume gets those of the other.

Volumes are replaced in place after you have confirmed it, and their services restart. The replaced data stays in
another volume until you remove that.

With --path, only that file or directory of a volume comes back, with its owner and mode. All other files stay, also
newer ones in that directory. "backup files" lists the paths. The services only restart if files are replaced, or for a
SQLite database, which comes back together with its log.

PostgreSQL servers are replaced too after you have confirmed it, and missing ones are created. The controllers first
disconnect their clients, and archive their last commits.
"devctl postgres restore" restores one to any time.

The Redis Cluster gets all keys with their expiry times, and all functions. It may have another number of shards than
the backup. If it has keys, the command asks first, and saves them in devctl's data folder. Those of the backup then
replace keys with the same names, and other keys stay. Expired keys are counted, but not restored.

A Redis server is restored like the cluster. If it has keys, the controllers close it until the restore has ended, and
first save them in a backup that --latest skips. A missing one is created with a new password, and with its old port if
that is free.

If a restore fails or is interrupted, run it again with the same backup.`,
		Example: `  devctl backup restore --latest
  devctl backup restore 20261121T075600.123Z
  devctl backup restore --at yesterday
  devctl backup restore -s staging --from-stack prod
  devctl backup restore --latest --redis cache
  devctl backup restore --latest --volume data
  devctl backup restore --latest --volume uploads --path 2026/invoice.pdf`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.AtMostOne("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			which, err := flags.parse(cmd, sess, args)
			if err != nil {
				return err
			}
			if path != "" {
				return runPathRestore(cmd, sess, which, only, path, timeout)
			}
			return runBackupRestore(cmd, sess, which, only.parts(), noBackup, timeout)
		},
	}
	flags.add(cmd)
	cmd.Flags().BoolVar(&noBackup, "no-backup", false, "do not save the present data of PostgreSQL and Redis first")
	only.addFlags(cmd, "restore")
	cmd.Flags().StringVar(&path, "path", "", "only restore the file or directory with this `path` in the volume")
	cmdutil.AddTimeout(cmd, &timeout, restoreTimeout, "time limit for the restore")
	return cmd
}

// selection names the only parts of a backup to restore or to export.
type selection struct {
	cluster                    bool
	servers, volumes, postgres []string
}

func (only *selection) addFlags(cmd *cobra.Command, verb string) {
	usage := func(part string) string {
		return "only " + verb + " the " + part + " with this `name`; can be repeated"
	}
	cmd.Flags().BoolVar(&only.cluster, "cluster", false, "only "+verb+" the Redis Cluster")
	cmd.Flags().StringArrayVar(&only.servers, "redis", nil, usage("Redis server"))
	cmd.Flags().StringArrayVar(&only.volumes, "volume", nil, usage("volume"))
	cmd.Flags().StringArrayVar(&only.postgres, "postgres", nil, usage("PostgreSQL server"))
	cmdutil.AddFlagAlias(cmd, "redis", "server")
}

func (only *selection) parts() (out []backup.Part) {
	if only.cluster {
		out = append(out, backup.Cluster)
	}
	return slices.Concat(out,
		lists.Map(only.servers, backup.ServerPart.Named),
		lists.Map(only.postgres, backup.PostgresPart.Named),
		lists.Map(only.volumes, backup.VolumePart.Named))
}

func runBackupRestore(cmd *cobra.Command, sess *session.Session, which choice, only []backup.Part, noBackup bool, timeout time.Duration) error {
	ctx := cmd.Context()
	catalog, err := sess.Backups()
	if err != nil {
		return err
	}
	spec, whole := catalog.Spec, len(only) == 0
	from, err := which.find(ctx, sess, catalog, only)
	if err != nil {
		return err
	}
	if whole {
		warnOfMissing(sess, from)
	}
	c, _, err := sess.Reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()
	warnOfPasswords(ctx, sess, c, from)
	occupied := backups.Occupied(ctx, sess.Stack(c), from)
	if err := confirmRestore(cmd, sess, from, occupied); err != nil {
		return err
	}
	_, _ = sess.KeepBackupKey(ctx, spec) // the restore names a key that it lacks
	show := sess.Display()
	defer show.Close()

	keys := backups.KeysOf(catalog.Home, cmp.Or(from.OtherStack, spec.Stack))
	plan := backups.Restore{From: from, Backups: catalog, Keys: keys, Now: sess.Now(), Timeout: timeout, Replace: occupied}
	plan.NoBackup = noBackup
	done, err := plan.Run(ctx, sess.Stack(c))
	if err != nil {
		return err
	}
	show.Close()
	sayRestored(sess, from.Name, done)
	if whole {
		return checkComplete(from)
	}
	return nil
}

// warnOfMissing names the parts that a backup lacks, and their last copies.
func warnOfMissing(sess *session.Session, from backups.Stored) {
	warnOfOldDumps(sess, from.OldDumpsWarning())
	if len(from.Missing) == 0 {
		return
	}
	sess.Warnf("%s. That data stays as it is.", from.Lacks())
	for _, old := range from.LastCopies {
		command := sess.Command(backups.RestoreCommand(old.Argument(), old.Selected...))
		sess.Say("  %s restores it as it was %s ago.", command, view.Age(sess.Now().Sub(old.Time)))
	}
}

// confirmRestore asks before a restore replaces volumes, PostgreSQL servers, or keys of the occupied parts.
func confirmRestore(cmd *cobra.Command, sess *session.Session, from backups.Stored, occupied []backup.Part) error {
	age := view.Age(sess.Now().Sub(from.Time))
	replaced := lists.Filter(from.Selected, func(p backup.Part) bool {
		return p.Kind == backup.VolumePart || p.Kind == backup.PostgresPart
	})

	var questions []string
	if len(replaced) > 0 {
		const question = "Replace %s with the data from %s ago, and restart the services? The present data is kept."
		questions = append(questions, fmt.Sprintf(question, backup.JoinParts(replaced), age))
	}
	if len(occupied) > 0 {
		const question = "Replace keys in the %s with those from %s ago? Keys that the backup lacks stay."
		questions = append(questions, fmt.Sprintf(question, backup.JoinParts(occupied), age))
	}
	if len(questions) == 0 {
		return nil
	}

	if err := session.MayAsk(cmd, sess); err != nil {
		return err
	}
	return sess.Prompt().Confirm(cmd.Context(), strings.Join(questions, "\n"))
}

func sayRestored(sess *session.Session, name string, done backups.Restored) {
	contents := view.Contents(done.Keys, done.Volumes, done.Postgres)
	sess.Say("Restored backup %s into stack %s: %s.", name, sess.Global.Stack, contents)
	for _, volume := range done.Replaced {
		sess.Say("The replaced data stays until you run %s.", sess.Command("volume delete "+volume))
	}
	for _, command := range done.Undo {
		sess.Say("%s brings the replaced keys back.", sess.Command(command))
	}
	if done.NewServers > 0 {
		sess.Say("Servers that were missing have new passwords. %s prints the URL of one.",
			sess.Command("redis show NAME --show-secrets"))
	}
}

// checkComplete fails if a backup lacks a part. Scripts take the success of a whole restore to mean that all data is back.
func checkComplete(from backups.Stored) error {
	missing := from.MissingParts()
	if len(missing) == 0 {
		return nil
	}

	err := fmt.Errorf("not restored, because the backup lacks it: %s", backup.JoinParts(missing))
	if len(from.LastCopies) == 0 {
		return ops.WithNext(err, "%s shows the parts of each backup", "backup list -o json")
	}
	old := from.LastCopies[0]
	return ops.WithNext(err, "%s restores an earlier copy", backups.RestoreCommand(old.Argument(), old.Selected...))
}

// describeRebuild says what a lost stack gets back. empty are the volumes that the backup does not have.
func describeRebuild(sess *session.Session, r backups.Rebuild, empty []string) string {
	b, g := r.From, output.NewGrid()
	if keys := b.Cluster().Keys(); keys > 0 {
		text := view.KeyCount(keys)
		if len(b.SelectedNames(backup.ClusterPart)) == 0 {
			text = sess.ErrStyle().Warn(text + ", left out")
		}
		g.Row("  Redis Cluster", text)
	}
	if len(b.Servers) > 0 {
		g.Row("  Redis servers", fmt.Sprintf("%d, with %s", len(b.Servers), view.KeyCount(b.Keys-b.Cluster().Keys())))
	}
	for _, p := range b.Postgres {
		text := "as of " + api.ExactTime(p.Time)
		if !slices.Contains(b.SelectedNames(backup.PostgresPart), p.Server) {
			text = sess.ErrStyle().Warn("left out")
		}
		g.Row("  PostgreSQL "+p.Server, text)
	}
	if len(b.Volumes) > 0 {
		g.Row("  Volumes", strings.Join(b.SelectedNames(backup.VolumePart), ", "))
	}
	for _, old := range b.LastCopies {
		text := fmt.Sprintf("%s from backup %s (%s old)", backup.JoinParts(old.Selected), old.Name, view.Age(sess.Now().Sub(old.Time)))
		g.Row("  Older data", sess.ErrStyle().Warn(text))
	}
	g.Optional("  Empty volumes", empty...)
	g.Optional("  Stopped services", b.Stopped...)
	if len(r.Images.Same) > 0 {
		g.Row("  Images", "as at the backup: "+strings.Join(r.Images.Same, ", "))
	}
	for _, change := range r.Images.Changes {
		g.Row("  Image of "+change.Service, sess.ErrStyle().Warn(change.Gets))
	}
	g.Optional("  Missing", b.Lacks())
	if r.Secrets != nil {
		g.Row("  Generated secrets", "as in the lost stack")
	} else {
		g.Row("  Generated secrets", sess.ErrStyle().Warn("new: clients and databases do not know them"))
	}
	return fmt.Sprintf("Stack %s gets backup %s (%s old) from %s:\n%s",
		sess.Global.Stack, b.Name, view.Age(sess.Now().Sub(b.Time)), b.Where, strings.Join(g.Lines(), "\n"))
}
