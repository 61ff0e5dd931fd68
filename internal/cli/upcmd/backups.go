package upcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"devctl/internal/backup"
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
	warnAboutBackups(d, text)
}

// warnAboutBackups also prints with --quiet, because data may be lost.
func warnAboutBackups(d *session.Session, text string) {
	fmt.Fprintf(d.Streams.Err, "%s%s.\n", d.ErrStyle().Warn("warning: "), text)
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

	warnAboutBackups(d, "the backups may lack the latest data: "+err.Error())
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
		warnAboutBackups(d, "this data is in no backup: "+backup.JoinParts(unsaved))
	}
	return unsaved
}

// warnOfBucketRule warns if the bucket would delete backups too early. It stops no update, which may be a repair.
// isNew is set for the first update with this bucket.
func warnOfBucketRule(ctx context.Context, d *session.Session, spec *stacks.Spec, isNew bool) {
	days, err := backups.Catalog{Spec: spec, Cloud: d.Driver(spec.Provider)}.CheckRetention(ctx)
	ownStore := spec.Backups.Endpoint != "" // on clouds, `cloud setup` creates the rule
	tooShort := err != nil && !errors.Is(err, backups.ErrRetentionUnknown) && !errors.Is(err, backups.ErrKeepsVersions)
	switch {
	case ctx.Err() != nil:
	case ownStore && !isNew && !tooShort: // once is enough, because some stores only show their rules to admins
	case err != nil:
		warnAboutBackups(d, err.Error())
	case days == 0 && ownStore:
		d.Warnf("bucket %s will keep growing: give it a rule that deletes files after %d days.",
			spec.Backups.Bucket, backups.RetentionDays(spec))
	}
}

// warnOfBackupsOnServer warns if the only backups are on the machine that also has the data.
func warnOfBackupsOnServer(d *session.Session, spec *stacks.Spec) {
	if len(spec.Servers) == 1 && spec.BackupFolder() == "" {
		warnAboutBackups(d, "the backups are only on the disk of "+spec.Mains()[0].Name+", and are lost with it. "+
			"To keep them in any S3-compatible store, add the line `devctl:backups: {bucket: NAME, endpoint: URL}`")
	}
}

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
	if len(spec.Apps) > 0 {
		sayAppsWait(d, spec, rebuild.Backups.Spec.Stack)
	}
	return writeUp(d.Streams.Out, d, spec, now.Outputs, now.Status, true)
}

// sayAppsWait says how the apps of a recovered stack run again. lost is the name of the stack that had the backup.
func sayAppsWait(d *session.Session, spec *stacks.Spec, lost string) {
	d.Say("These apps have their data back, but do not run yet: %s.", strings.Join(spec.Apps, ", "))
	d.Say("Create a new access file with %s, and run `devctl deploy` with it in each app's repository.",
		d.Command("access grant NAME --role operator --for 2160h"))
	if lost != spec.Stack {
		d.Say("First copy the app's files for stack %s there: %s to %s, .env.%[1]s to .env.%[4]s, "+
			"and compose.%[1]s.yaml to compose.%[4]s.yaml.",
			lost, stacks.AppSecretsName(lost), stacks.AppSecretsName(spec.Stack), spec.Stack)
	}
}
