package session

import (
	"context"
	"errors"
	"net/http"

	"devctl/internal/ops"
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

	silent := errors.Is(err, context.DeadlineExceeded) // a second question would wait as long
	switch {
	case err == nil && file == "":
	case len(spec.Services) == 0 && (spec.BackupFolder() == "" || ops.Refused(err, http.StatusNotFound)) && // old controllers have no key
		!backups.RunsPostgres(d.Services(), spec) && (silent || !backups.Encrypted(ctx, c)):
	case err != nil:
		d.Warnf("this machine may lack the key for the backups: %s.", err)
	default:
		d.Say("The key for the backups is in %s. Keep a copy elsewhere: a new stack needs it to read them.", file)
	}
}

// Backups returns the backups of the selected stack.
func (d *Session) Backups() (backups.Catalog, error) {
	spec, err := d.Spec()
	if err != nil {
		return backups.Catalog{}, err
	}
	home, err := host.DataDir(d.Getenv)
	return backups.Catalog{Spec: spec, Home: home, Cloud: d.Driver(spec.Provider)}, err
}
