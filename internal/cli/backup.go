package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/cli/output"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
)

// localBackups are the backups in Docker volumes.
type localBackups struct{}

func (localBackups) List(ctx context.Context, stack string) ([]backup.Info, error) {
	return localcloud.Backups(ctx, stack)
}

func (localBackups) Remove(ctx context.Context, stack string) error {
	return localcloud.RemoveBackups(ctx, stack)
}

func (localBackups) Where(stack string) string {
	return "the Docker volume " + localcloud.BackupVolume(stack)
}

const (
	backupTimeout  = 15 * time.Minute
	restoreTimeout = time.Hour
)

func newBackupCommand(d *deps) *cobra.Command {
	return newGroup(&cobra.Command{
		Use:   "backup",
		Short: "Back up and restore the data of Redis",
		Long: `Copies the data of every shard from a replica in sync, and restores it into an empty stack. The number of shards
may be different there. Each shard is copied as it is at one moment, but not all shards at the same moment.
A backup also contains the servers from "devctl redis create" and from mr-redis.

The controllers take backups as devctl:backups says:

- On local, they are in a Docker volume that outlives the stack. "destroy" prints its name, and a new stack of the
  same name finds it.
- On AWS, they are in your own bucket.
- On DigitalOcean, nodes keep none. Run "devctl backup save" regularly, for example in CI.`,
		Example: `  devctl backup create
  devctl backup list
  devctl backup restore --latest`,
	}, newBackupCreateCommand(d), newBackupSaveCommand(d), newBackupListCommand(d), newBackupRestoreCommand(d))
}

func newBackupCreateCommand(d *deps) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Create a backup now",
		Long: `Takes a backup and waits until it is complete. Old backups go by the rule in devctl:backups.
If you interrupt devctl, the controllers continue. It does not work on DigitalOcean.`,
		Example: `  devctl backup create
  devctl backup create --timeout 1h`,
		Args: exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runBackupCreate(cmd.Context(), d, timeout) },
	}
	addTimeout(cmd, &timeout, backupTimeout, "time limit for the backup")
	return cmd
}

func newBackupSaveCommand(d *deps) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "save",
		Short: "Save a backup on this machine",
		Long: `Writes a backup to devctl's data folder, in backups/STACK, which keeps the last 28. You can copy that folder
elsewhere, or to the data folder of another machine: "list" and "restore" find backups there. The files are not
encrypted, but only you can read them.`,
		Example: `  devctl backup save
  devctl -s prod backup save --timeout 1h`,
		Args: exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runBackupSave(cmd.Context(), d, timeout) },
	}
	addTimeout(cmd, &timeout, backupTimeout, "time limit for the backup")
	return cmd
}

func newBackupListCommand(d *deps) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the backups of a stack, the latest first",
		Long:    `Lists all complete backups, wherever they are stored. It also works for a destroyed stack.`,
		Example: `  devctl backup list
  devctl backup list -o json | jq -r '.[0].name'`,
		Args: exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runBackupList(cmd.Context(), d, format) },
	}
	addFormat(cmd, &format)
	return cmd
}

func newBackupRestoreCommand(d *deps) *cobra.Command {
	var latest bool
	var servers []string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "restore NAME",
		Short: "Restore a backup into an empty stack",
		Long: `Restores all keys with their expiry times, and all functions. The stack may have a different number of shards than
the backup. It must have no keys: a restore never replaces data. Expired keys are counted, but not restored.

It also restores the Redis servers, except those that have keys. A missing one is created with a new password,
and with its old port if that is free. With --server, it restores nothing else.

If a restore fails or is interrupted, run it again with the same backup. It then keeps the keys that exist.`,
		Example: `  devctl backup restore --latest
  devctl backup restore 20261121T075600.123Z
  devctl backup restore --latest --server cache`,
		Args: atMostOne("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if latest == (len(args) == 1) {
				return usagef(cmd, "give either the name of a backup or --latest")
			}
			return runBackupRestore(cmd.Context(), d, append(args, "")[0], servers, timeout)
		},
	}
	cmd.Flags().BoolVar(&latest, "latest", false, "restore the latest backup")
	cmd.Flags().StringArrayVar(&servers, "server", nil, "only restore the Redis server with this `name`; can be repeated")
	addTimeout(cmd, &timeout, restoreTimeout, "time limit for the restore")
	return cmd
}

// backupsOf returns the backups of the selected stack.
func (d *deps) backupsOf() (ops.Catalog, error) {
	spec, err := d.spec()
	if err != nil {
		return ops.Catalog{}, err
	}
	home, err := host.DataDir(d.getenv)
	return ops.Catalog{Spec: spec, Home: home, Local: d.backups, Volume: localcloud.BackupVolume(spec.Stack)}, err
}

func runBackupList(ctx context.Context, d *deps, format output.Format) error {
	backups, err := d.backupsOf()
	if err != nil {
		return err
	}
	all, err := backups.List(ctx)
	if err != nil {
		return err
	}
	return output.Write(d.streams.Out, format, all, func(w io.Writer) error {
		if len(all) == 0 {
			_, err := fmt.Fprintf(w, "There is no backup of stack %s.\n", backups.Spec.Stack)
			return err
		}
		g := output.NewGrid("NAME", "AGE", "SHARDS", "SERVERS", "KEYS", "SIZE", "WHERE")
		for _, b := range all {
			g.Row(b.Name, age(d.now().Sub(b.Time)), fmt.Sprint(len(b.Shards)), fmt.Sprint(len(b.Servers)), fmt.Sprint(b.Keys), kib(b.Size), b.Where)
		}
		return g.Write(w)
	})
}

func kib(size int64) string { return fmt.Sprintf("%d KiB", (size+1023)/1024) }

// age formats a duration to the second, or to the minute if it is an hour or more: 42s, 5m, 2h5m.
func age(d time.Duration) string {
	unit := time.Second
	if d >= time.Hour {
		unit = time.Minute
	}
	text := d.Round(unit).String()
	if minutes, whole := strings.CutSuffix(text, "m0s"); whole {
		return minutes + "m"
	}
	return text
}

func runBackupCreate(ctx context.Context, d *deps, timeout time.Duration) error {
	backups, err := d.backupsOf()
	if err != nil {
		return err
	}
	spec := backups.Spec
	c, _, err := d.reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()
	show := d.display()
	defer show.Close()
	done, err := d.stack(c).Backup(ctx, timeout)
	if err != nil {
		return err
	}
	show.Close()
	if done.Keys == 0 {
		d.say("Stack %s has no keys, so there is nothing to back up.", spec.Stack)
		return nil
	}
	d.say("Backup %s of stack %s has %s. It is in %s.", done.Backup, spec.Stack, keyCount(done.Keys), backups.KeptIn())
	return nil
}

func keyCount(n int64) string { return ops.Count(int(n), "key", "keys") }

func runBackupSave(ctx context.Context, d *deps, timeout time.Duration) error {
	backups, err := d.backupsOf()
	if err != nil {
		return err
	}
	spec, dir := backups.Spec, backups.Dir()
	c, _, err := d.reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()
	show := d.display()
	defer show.Close()
	info, err := d.stack(c).SaveBackup(ctx, dir, d.now(), timeout, func(keys int64) { show.Wait(keyCount(keys) + " so far") })
	if err != nil {
		return err
	}
	d.say("Backup %s of stack %s has %s. It is in %s. Keep it secret.", info.Name, spec.Stack, keyCount(info.Keys()), dir)
	if len(info.Missing) > 0 {
		return ops.WithNext(errors.New(info.Lacks()), d.command("redis list")+" shows the state of the servers")
	}
	return nil
}

func runBackupRestore(ctx context.Context, d *deps, name string, servers []string, timeout time.Duration) error {
	backups, err := d.backupsOf()
	if err != nil {
		return err
	}
	spec := backups.Spec
	info, err := backups.Choose(ctx, name, servers)
	if err != nil {
		return err
	}
	c, _, err := d.reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()
	show := d.display()
	defer show.Close()
	keys, err := d.stack(c).Restore(ctx, info, servers, timeout)
	if err != nil {
		return err
	}
	show.Close()
	d.say("Restored backup %s into stack %s: %s.", info.Name, spec.Stack, keyCount(keys))
	if len(info.Servers) > 0 {
		d.say("Servers that were missing have new passwords. %s prints the URL of one.", d.command("redis show NAME --show-secrets"))
	}
	if len(info.Missing) > 0 && len(servers) == 0 {
		d.say("Note: %s. %s finds an older one.", info.Lacks(), d.command("backup restore --latest --server NAME"))
	}
	return nil
}

// backupsLeft says where the backups of a destroyed stack are, and what to do with them.
func backupsLeft(d *deps, stack string, all []backup.Info) string {
	return fmt.Sprintf("Its Redis data is in %s in %s, the latest %s old with %s.\n"+
		"  %s and %s restore it.\n  docker volume rm %s removes all backups.",
		ops.Count(len(all), "backup", "backups"), d.backups.Where(stack), age(d.now().Sub(all[0].Time)), keyCount(all[0].Keys()),
		d.command("up"), d.command("backup restore --latest"), localcloud.BackupVolume(stack))
}

// backupText says how old the latest backups are.
func backupText(b api.BackupStatus, now time.Time) string {
	text := "none of Redis"
	if b.Last != nil {
		text = fmt.Sprintf("Redis %s ago (%s, %s)", age(now.Sub(b.Last.Time)), keyCount(b.Last.Keys), kib(b.Last.Size))
	}
	switch {
	case b.Restore.Running():
		text += ", restoring one: " + b.Restore.Progress()
	case b.Backup.Running():
		text += ", taking one: " + b.Backup.Progress()
	}
	if b.Snapshot.IsZero() {
		return text + ", none of etcd"
	}
	return text + fmt.Sprintf(", etcd %s ago", age(now.Sub(b.Snapshot)))
}
