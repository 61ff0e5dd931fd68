package upcmd

import (
	"context"

	"devctl/internal/cli/session"
	"devctl/internal/ops/backups"
	"devctl/stacks"
)

// Recover is up for a lost stack that the caller has locked.
func Recover(ctx context.Context, d *session.Session, spec *stacks.Spec, rebuild *backups.Rebuild) error {
	now, err := BringUp(ctx, d, spec, nil, Options{Confirmed: d.Global.Yes, brief: true, rebuild: rebuild})
	if err != nil {
		return err
	}
	if err := d.Services().NoteRebuild(spec.Stack, ""); err != nil {
		return err
	}
	d.Say("Recovered stack %s from backup %s.", spec.Stack, rebuild.From.Name)
	return writeUp(d.Streams.Out, d, spec, now.Outputs, now.Status, true)
}
