package upcmd

import (
	"context"
	"errors"
	"fmt"

	"devctl/internal/backup"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

// planLastBackup warns if destroy cannot take a backup, so that users know it before they confirm. spec may be nil.
// It returns nil if there is nothing to save.
func planLastBackup(ctx context.Context, d *session.Session, spec *stacks.Spec, opts destroyOptions) *backups.LastBackup {
	if spec == nil {
		warnOfNoBackup(d, errors.New("it needs a valid spec"))
		return nil
	}
	if opts.noBackup && !backups.RunsPostgres(d.Services(), spec) {
		return nil
	}

	var plan *backups.LastBackup
	err := d.Last(spec.Stack).With(ctx, func(s ops.Stack, _ *stacks.Outputs) error {
		home, err := host.DataDir(d.Getenv)
		if err != nil {
			return err
		}
		plan = new(backups.PlanLastBackup(ctx, s, backups.Catalog{Spec: spec, Home: home, Cloud: d.Driver(spec.Provider)}))
		if opts.noBackup {
			plan.Obstacle = errors.New("--no-backup is set")
			return nil
		}
		return plan.Obstacle
	})
	if err != nil && ctx.Err() == nil {
		warnOfNoBackup(d, err)
	}
	return plan
}

func warnOfNoBackup(d *session.Session, why error) {
	text := "destroy takes no last backup: " + why.Error()
	if next, ok := errors.AsType[*ops.NextError](why); ok {
		text += "; " + next.Text(d.Command)
	}
	apply.WarnAboutBackups(d, text)
}

// takeLastBackup returns an error if destroy must stop. After a failure, it asks again, and returns what is in no backup.
func takeLastBackup(ctx context.Context, d *session.Session, spec *stacks.Spec, plan backups.LastBackup,
	opts destroyOptions) (unsaved []backup.Part, err error) {
	stack := spec.Stack
	show := d.Display()
	err = d.Last(stack).With(ctx, func(s ops.Stack, _ *stacks.Outputs) error { return plan.Take(ctx, s, opts.timeout) })
	show.Close()
	switch {
	case ctx.Err() != nil:
		return nil, ops.WithNext(ctx.Err(), "nothing was removed; %s skips the backup", "destroy --no-backup")
	case err == nil:
		return nil, nil
	case d.Global.Yes && spec.Destroy.NeedsBackup() && !opts.noBackup:
		return nil, ops.WithNext(fmt.Errorf("nothing was removed, because the backups may lack the latest data: %w", err),
			"%s shows more; %s deletes the data anyway", "status", "destroy --no-backup")
	}

	apply.WarnAboutBackups(d, "the backups may lack the latest data: "+err.Error())
	if plan.Obstacle == nil { // otherwise the user already knows
		unsaved = warnOfUnsaved(ctx, d, spec)
	}
	return unsaved, d.Prompt().Confirm(ctx, fmt.Sprintf("Destroy stack %s anyway?", stack))
}

// warnOfUnsaved names the data that is in no backup, as far as the stack and its backups can be read.
func warnOfUnsaved(ctx context.Context, d *session.Session, spec *stacks.Spec) []backup.Part {
	catalog, err := d.Backups()
	if err != nil {
		return nil
	}

	var holdings backups.Holdings
	_ = d.Last(spec.Stack).With(ctx, func(s ops.Stack, _ *stacks.Outputs) (err error) { // it may be broken
		holdings, err = backups.HoldingsOf(ctx, s)
		return err
	})

	unsaved, _ := catalog.Unsaved(ctx, holdings) // destroy also works without access to the backups
	if len(unsaved) > 0 {
		apply.WarnAboutBackups(d, "this data is in no backup: "+backup.JoinParts(unsaved))
	}
	return unsaved
}
