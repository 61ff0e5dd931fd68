package backupcmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/kinds/volumebackups"
	"devctl/internal/ops"
)

// warnOfVolumes names the volumes that backups leave out.
func warnOfVolumes(ctx context.Context, d *session.Session, s ops.Stack) {
	if names := s.UnsavedVolumes(ctx); len(names) > 0 {
		d.Say("%sbackups leave out the volumes of your services: %s. Add `%s: {}` to the spec, and run %s.",
			d.ErrStyle().Warn("warning: "), strings.Join(names, ", "), volumebackups.Setting, d.Command("up"))
	}
}

func volumeNames(from ops.Stored) (names []string) {
	for _, v := range from.Volumes {
		names = append(names, v.Name)
	}
	return names
}

// confirmRestore asks before a restore replaces volumes or PostgreSQL servers.
func confirmRestore(cmd *cobra.Command, d *session.Session, from ops.Stored) error {
	names := volumeNames(from)
	for _, p := range from.Postgres {
		names = append(names, "PostgreSQL server "+p.Server)
	}
	if len(names) == 0 {
		return nil
	}
	if err := session.MayAsk(cmd, d); err != nil {
		return err
	}
	return session.Confirm(cmd.Context(), d, fmt.Sprintf("Replace %s with the data from %s ago, and restart the services? The present data is kept.",
		strings.Join(names, ", "), view.Age(d.Now().Sub(from.Time))))
}

// volumesCommand returns the command that only restores the volumes of a backup.
func volumesCommand(from ops.Stored) string {
	return "backup restore " + from.Name + " --volume " + strings.Join(volumeNames(from), " --volume ")
}

func restoreVolumes(ctx context.Context, d *session.Session, s ops.Stack, backups ops.Catalog, from ops.Stored, timeout time.Duration) ([]string, error) {
	if len(from.Volumes) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	replaced, err := s.RestoreVolumes(ctx, from, ops.BackupKeysOf(backups.Home, backups.Spec.Stack), d.Now())
	return replaced, ops.WithNext(err, "%s tries again", volumesCommand(from))
}
