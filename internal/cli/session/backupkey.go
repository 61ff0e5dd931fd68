package session

import (
	"context"
	"errors"
	"net/http"

	"devctl/api"
	"devctl/internal/ops/backups"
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
		file, err = backups.KeepKey(ctx, c, backups.KeysOf(home, spec.Stack))
	}
	refusal, _ := errors.AsType[*api.Error](err)
	switch {
	case err == nil && file == "":
	case !backups.BacksUpVolumes(spec) && (spec.BackupFolder() == "" || refusal != nil && refusal.Status == http.StatusNotFound) && // old controllers have no key
		!backups.RunsPostgres(d.Services(), spec) && !backups.Encrypted(ctx, c):
	case err != nil:
		d.Say("%sthis machine may lack the key for the backups: %s.", d.ErrStyle().Warn("warning: "), err)
	default:
		d.Say("The key for the backups is in %s. Keep a copy elsewhere: a new stack needs it to read them.", file)
	}
}
