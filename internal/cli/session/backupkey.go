package session

import (
	"context"

	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

// KeepBackupKey copies the key for the backups of volumes to this machine, if the stack is up and has such backups.
func (d *Session) KeepBackupKey(ctx context.Context, spec *stacks.Spec) {
	if spec == nil || !ops.BacksUpVolumes(spec) {
		return
	}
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
	if err != nil {
		d.Say("%sthis machine may lack the key for the backups of volumes: %s.", d.ErrStyle().Warn("warning: "), err)
	} else if file != "" {
		d.Say("The key for the backups of volumes is in %s. Keep a copy elsewhere: a new stack needs it to restore them.", file)
	}
}
