// Package backupcmd has the commands for backups and for etcd's snapshots.
package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
)

const (
	backupTimeout  = 15 * time.Minute
	restoreTimeout = time.Hour
)

func NewBackupCommand(d *session.Session) *cobra.Command {
	return session.NewGroup(&cobra.Command{
		Use:   "backup",
		Short: "Back up and restore Redis, PostgreSQL and volumes",
		Long: `Copies the data of every shard from a replica in sync, and restores it into an empty stack. The number of shards
may be different there. Each shard is copied as it is at one moment, but not all shards at the same moment.
A backup also contains the servers from "devctl redis create" and from mr-redis, and the PostgreSQL servers. With
devctl:volumeBackups in the spec, it contains the volumes of your services too.

The controllers take backups as devctl:backups says:

- On local, they are in a Docker volume that outlives the stack. "destroy" prints its name, and a new stack of the
  same name finds it.
- On clouds, they are in your own bucket.

"devctl recover" creates a lost stack again from a backup.`,
		Example: `  devctl backup create
  devctl backup list
  devctl backup restore --latest`,
	}, newBackupCreateCommand(d), newBackupSaveCommand(d), newBackupListCommand(d), newBackupRestoreCommand(d))
}

func newBackupCreateCommand(d *session.Session) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Create a backup now",
		Long: `Takes a backup and waits until it is complete. Old backups go by the rule in devctl:backups.
If you interrupt devctl, the controllers continue. On clouds, it needs devctl:backups.bucket.`,
		Example: `  devctl backup create
  devctl backup create --timeout 1h`,
		Args: session.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runBackupCreate(cmd.Context(), d, timeout) },
	}
	session.AddTimeout(cmd, &timeout, backupTimeout, "time limit for the backup")
	return cmd
}

func newBackupSaveCommand(d *session.Session) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "save",
		Short: "Save a backup on this machine",
		Long: `Writes a backup to devctl's data folder, in backups/STACK, which keeps the last 28. You can copy that folder
elsewhere, or to the data folder of another machine: "list" and "restore" find backups there. Only you can read the
files, and only those of volumes and PostgreSQL are encrypted.`,
		Example: `  devctl backup save
  devctl -s prod backup save --timeout 1h`,
		Args: session.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runBackupSave(cmd.Context(), d, timeout) },
	}
	session.AddTimeout(cmd, &timeout, backupTimeout, "time limit for the backup")
	return cmd
}

func newBackupListCommand(d *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the backups of a stack, the latest first",
		Long:    `Lists all complete backups, wherever they are stored. It also works for a destroyed stack.`,
		Example: `  devctl backup list
  devctl backup list -o json | jq -r '.[0].name'`,
		Args: session.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runBackupList(cmd.Context(), d, format) },
	}
	session.AddFormat(cmd, &format)
	return cmd
}

func newBackupRestoreCommand(d *session.Session) *cobra.Command {
	var latest bool
	var only selection
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "restore NAME",
		Short: "Restore a backup",
		Long: `Restores all keys with their expiry times, and all functions. The stack may have a different number of shards than
the backup. It must have no keys: a restore never replaces keys. Expired keys are counted, but not restored.

It also restores the Redis servers, except those that have keys. A missing one is created with a new password,
and with its old port if that is free. With --server, it restores nothing else.

Volumes are replaced in place after you have confirmed it, and their services restart. The replaced data stays in
another volume until you remove that. With --volume, it restores nothing else.

PostgreSQL servers are replaced too after you have confirmed it, and missing ones are created. With --postgres, it
restores nothing else. "devctl postgres restore" restores one to any time.

If a restore fails or is interrupted, run it again with the same backup. It then keeps the keys that exist.`,
		Example: `  devctl backup restore --latest
  devctl backup restore 20261121T075600.123Z
  devctl backup restore --latest --server cache
  devctl backup restore --latest --volume data`,
		Args: session.AtMostOne("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if latest == (len(args) == 1) {
				return session.Usagef(cmd, "give either the name of a backup or --latest")
			}
			if len(only.servers) > 0 && len(only.volumes) > 0 {
				return session.Usagef(cmd, "give either --server or --volume")
			}
			if len(only.postgres) > 0 && len(only.servers)+len(only.volumes) > 0 {
				return session.Usagef(cmd, "give --postgres without --server and --volume")
			}
			return runBackupRestore(cmd, d, append(args, "")[0], only, timeout)
		},
	}
	cmd.Flags().BoolVar(&latest, "latest", false, "restore the latest backup")
	cmd.Flags().StringArrayVar(&only.servers, "server", nil, "only restore the Redis server with this `name`; can be repeated")
	cmd.Flags().StringArrayVar(&only.volumes, "volume", nil, "only restore the volume with this `name`; can be repeated")
	cmd.Flags().StringArrayVar(&only.postgres, "postgres", nil, "only restore the PostgreSQL server with this `name`; can be repeated")
	session.AddTimeout(cmd, &timeout, restoreTimeout, "time limit for the restore")
	return cmd
}

// backupsOf returns the backups of the selected stack.
func backupsOf(d *session.Session) (ops.Catalog, error) {
	spec, err := d.Spec()
	if err != nil {
		return ops.Catalog{}, err
	}
	home, err := host.DataDir(d.Getenv)
	return ops.Catalog{Spec: spec, Home: home, Cloud: d.Driver(spec.Provider)}, err
}

func runBackupList(ctx context.Context, d *session.Session, format output.Format) error {
	backups, err := backupsOf(d)
	if err != nil {
		return err
	}
	all, err := backups.List(ctx)
	if err != nil {
		return err
	}
	return output.Write(d.Streams.Out, format, all, func(w io.Writer) error {
		if len(all) == 0 {
			_, err := fmt.Fprintf(w, "There is no backup of stack %s.\n", backups.Spec.Stack)
			return err
		}
		g := output.NewGrid("NAME", "AGE", "SHARDS", "SERVERS", "KEYS", "SIZE", "WHERE")
		for _, b := range all {
			g.Row(b.Name, view.Age(d.Now().Sub(b.Time)), fmt.Sprint(len(b.Shards)), fmt.Sprint(len(b.Servers)+len(b.Postgres)), fmt.Sprint(b.Keys), view.KiB(b.Size), b.Where)
		}
		return g.Write(w)
	})
}

func runBackupCreate(ctx context.Context, d *session.Session, timeout time.Duration) error {
	backups, err := backupsOf(d)
	if err != nil {
		return err
	}
	spec := backups.Spec
	c, _, err := d.Reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()
	d.KeepBackupKey(ctx, spec)
	warnOfVolumes(ctx, d, d.Stack(c))
	show := d.Display()
	defer show.Close()
	done, err := d.Stack(c).Backup(ctx, timeout)
	if err != nil {
		return err
	}
	show.Close()
	if done.Keys == 0 && done.Volumes+done.Postgres == 0 {
		d.Say("Stack %s has no keys, so there is nothing to back up.", spec.Stack)
		return nil
	}
	d.Say("Backup %s of stack %s has %s. It is in %s.", done.Backup, spec.Stack, view.Contents(done.Keys, done.Volumes, done.Postgres), backups.KeptIn())
	return nil
}

func runBackupSave(ctx context.Context, d *session.Session, timeout time.Duration) error {
	backups, err := backupsOf(d)
	if err != nil {
		return err
	}
	spec, dir := backups.Spec, backups.Dir()
	c, _, err := d.Reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()
	d.KeepBackupKey(ctx, spec)
	warnOfVolumes(ctx, d, d.Stack(c))
	show := d.Display()
	defer show.Close()
	info, err := d.Stack(c).SaveBackup(ctx, dir, d.Now(), timeout, func(keys int64) { show.Wait(view.KeyCount(keys) + " so far") })
	if err != nil {
		return err
	}
	d.Say("Backup %s of stack %s has %s. It is in %s. Keep it secret.", info.Name, spec.Stack, view.Contents(info.Keys(), len(info.Volumes), len(info.Postgres)), dir)
	if info.LacksCluster() {
		return ops.WithNext(errors.New(info.Lacks()), "save another one when %s shows that the change is done", "status")
	}
	if len(info.Missing) > 0 {
		return ops.WithNext(errors.New(info.Lacks()), d.Command("redis list")+" shows the state of the servers")
	}
	return nil
}

// selection names the only parts of a backup to restore. At most one list is set.
type selection struct{ servers, volumes, postgres []string }

// choose returns the backup, without the volumes and PostgreSQL servers that stay as they are.
func (only selection) choose(ctx context.Context, from ops.Catalog, name string) (ops.Stored, error) {
	switch {
	case len(only.volumes) > 0:
		return from.ChooseVolumes(ctx, name, only.volumes)
	case len(only.postgres) > 0:
		return from.ChoosePostgres(ctx, name, only.postgres)
	}
	info, err := from.Choose(ctx, name, only.servers)
	if len(only.servers) > 0 {
		info.Volumes, info.Postgres = nil, nil
	}
	return info, err
}

func runBackupRestore(cmd *cobra.Command, d *session.Session, name string, only selection, timeout time.Duration) error {
	ctx, servers := cmd.Context(), only.servers
	backups, err := backupsOf(d)
	if err != nil {
		return err
	}
	spec := backups.Spec
	info, err := only.choose(ctx, backups, name)
	if err == nil {
		err = confirmRestore(cmd, d, info)
	}
	if err != nil {
		return err
	}
	c, _, err := d.Reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()
	d.KeepBackupKey(ctx, spec)
	show := d.Display()
	defer show.Close()
	keys, err := d.Stack(c).Restore(ctx, info, servers, timeout)
	if err == nil {
		err = restorePostgres(ctx, d.Stack(c), backups, info, timeout)
	} else if len(info.Postgres) > 0 {
		d.Say("No PostgreSQL server was changed. %s restores only these.", d.Command(postgresCommand(info)))
	}
	if err != nil {
		if len(info.Volumes) > 0 {
			d.Say("No volume was changed. %s restores only the volumes.", d.Command(volumesCommand(info)))
		}
		return err
	}
	replaced, err := restoreVolumes(ctx, d, d.Stack(c), backups, info, timeout)
	if err != nil {
		return err
	}
	show.Close()
	d.Say("Restored backup %s into stack %s: %s.", info.Name, spec.Stack, view.Contents(keys, len(info.Volumes), len(info.Postgres)))
	for _, name := range replaced {
		d.Say("The replaced data stays until you run %s.", d.Command("volume rm "+name))
	}
	if len(info.Servers) > 0 {
		d.Say("Servers that were missing have new passwords. %s prints the URL of one.", d.Command("redis show NAME --show-secrets"))
	}
	if info.LacksCluster() && len(servers) == 0 {
		d.Say("Note: %s. %s shows older ones.", info.Lacks(), d.Command("backup list"))
	} else if len(info.Missing) > 0 && len(servers) == 0 {
		d.Say("Note: %s. %s finds an older one.", info.Lacks(), d.Command("backup restore --latest --server NAME"))
	}
	return nil
}

// describeRebuild says what a lost stack gets back. empty are the volumes that the backup does not have.
func describeRebuild(d *session.Session, r ops.Rebuild, empty []string) string {
	b, g := r.From, output.NewGrid()
	if keys := b.Cluster().Keys(); keys > 0 {
		g.Row("  Redis Cluster", view.KeyCount(keys))
	}
	if len(b.Servers) > 0 {
		g.Row("  Redis servers", fmt.Sprintf("%d, with %s", len(b.Servers), view.KeyCount(b.Keys-b.Cluster().Keys())))
	}
	for _, p := range b.Postgres {
		g.Row("  PostgreSQL "+p.Server, "as of "+api.ExactTime(p.Time))
	}
	if len(b.Volumes) > 0 {
		g.Row("  Volumes", strings.Join(volumeNames(b), ", "))
	}
	if len(empty) > 0 {
		g.Row("  Empty volumes", strings.Join(empty, ", "))
	}
	if lacks := b.Lacks(); lacks != "" {
		g.Row("  Missing", lacks)
	}
	if r.Secrets != nil {
		g.Row("  Generated secrets", "as in the lost stack")
	} else {
		g.Row("  Generated secrets", d.ErrStyle().Warn("new: clients and databases do not know them"))
	}
	return fmt.Sprintf("Stack %s gets backup %s (%s old) from %s:\n%s",
		d.Global.Stack, b.Name, view.Age(d.Now().Sub(b.Time)), b.Where, strings.Join(g.Lines(), "\n"))
}
