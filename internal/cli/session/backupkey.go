package session

import (
	"context"

	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

// KeepBackupKey copies the key for backups to this machine, if the stack is up.
func (d *Session) KeepBackupKey(ctx context.Context, spec *stacks.Spec) {
	c, _, err := d.Reach(ctx, spec.Stack)
	if err != nil {
		return
	}
	defer c.Close()
	var file string
	home, err := host.DataDir(d.Getenv)
	if err == nil {
		file, err = d.Stack(c).KeepBackupKey(ctx, ops.BackupKeysOf(home, spec.Stack))
	}
	switch {
	case err != nil && ops.BacksUpVolumes(spec): // without that setting, the controllers may be too old to have a key
		d.Say("%sthis machine may lack the key for the backups of volumes: %s.", d.ErrStyle().Warn("warning: "), err)
	case err == nil && file != "" && (ops.BacksUpVolumes(spec) || spec.BackupFolder() != ""):
		d.Say("The key for the backups is in %s. Keep a copy elsewhere: a new stack needs it for their volumes and secrets.", file)
	}
}
