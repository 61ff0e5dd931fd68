package upcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/internal/backup"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/engine"
	coordinator "devctl/internal/kinds/backups"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/stacks"
)

// planLastBackup returns an error if the stack may have data, and cannot take the backup that destroy needs. spec may
// be nil.
func planLastBackup(ctx context.Context, sess *session.Session, stack string, spec *stacks.Spec,
	opts destroyOptions) (backups.LastBackup, error) {
	if opts.noBackup {
		var plan backups.LastBackup
		if spec != nil && backups.RunsPostgres(sess.Services(), spec) { // its last commits still go to the archive
			plan = askForLastBackup(ctx, sess, stack, spec)
		}
		plan.Obstacle, plan.Optional = errors.New("--no-backup is set"), true
		return plan, nil
	}

	plan := askForLastBackup(ctx, sess, stack, spec)
	if plan.Obstacle != nil && !plan.Answered() && hasNoMachines(ctx, sess, spec) {
		plan.Optional = true
	}
	if plan.Obstacle == nil || plan.Optional || ctx.Err() != nil {
		return plan, ctx.Err()
	}
	const text = "stack %q may have data%s, and cannot take a last backup: %w"
	return plan, refuseLoss(sess, fmt.Errorf(text, stack, afterLatestBackup(ctx, sess), plan.Obstacle))
}

// hasNoMachines reports whether the state of a cloud stack is known to have neither machines nor disks. spec may be nil.
func hasNoMachines(ctx context.Context, sess *session.Session, spec *stacks.Spec) bool {
	if spec == nil {
		return false
	}
	types := sess.Driver(spec.Provider).WithData
	state, err := sess.State(ctx, spec.Stack, false)
	if err != nil || len(types) == 0 || !state.Exists() {
		return false
	}

	all, err := state.Resources(ctx)
	hasData := func(r engine.Resource) bool { return slices.Contains(types, r.Type) }
	return err == nil && len(all) > 0 && !slices.ContainsFunc(all, hasData)
}

// afterLatestBackup names the latest backup for an error, if there is one. An interrupted destroy may have taken it.
func afterLatestBackup(ctx context.Context, sess *session.Session) string {
	catalog, err := sess.Backups()
	if err != nil {
		return ""
	}
	all, _ := ops.Ask(ctx, catalog.List) // destroy also works without access to the backups
	if len(all) == 0 {
		return ""
	}
	return " that is newer than backup " + all[0].Name
}

// askForLastBackup asks the controllers, if the stack has ever had any. spec may be nil.
func askForLastBackup(ctx context.Context, sess *session.Session, stack string, spec *stacks.Spec) backups.LastBackup {
	if !sess.Exists(stack) && hasLeftovers(ctx, sess, stack, spec) {
		return backups.LastBackup{Obstacle: errors.New("its state is missing")}
	}

	plan := backups.LastBackup{Obstacle: errors.New("it has never been up"), Optional: true}
	err := sess.Last(stack).With(ctx, func(s ops.Stack, _ *stacks.Outputs) (err error) {
		var catalog backups.Catalog
		if spec != nil {
			catalog, err = sess.Backups()
		}
		plan = backups.PlanLastBackup(ctx, s, catalog)
		return err
	})
	if err != nil {
		return backups.LastBackup{Obstacle: err}
	}
	return plan
}

// hasLeftovers reports whether this machine may have containers or volumes of a stack. spec may be nil.
func hasLeftovers(ctx context.Context, sess *session.Session, stack string, spec *stacks.Spec) bool {
	if spec != nil && sess.Driver(spec.Provider).Host == nil {
		return false
	}
	left, err := sess.Host.Leftovers(ctx, stack)
	return err != nil || slices.ContainsFunc(left, func(what string) bool { return !strings.HasPrefix(what, "network ") })
}

// refuseLoss adds the way on to the reason why destroy stops.
func refuseLoss(sess *session.Session, why error) error {
	next := sess.Command("destroy --no-backup") + " deletes the data anyway"
	if advice, ok := errors.AsType[*ops.NextError](why); ok {
		next = advice.Text(sess.Command) + "; " + next
	}
	return &ops.NextError{Err: fmt.Errorf("nothing was removed: %w", why), Next: next}
}

// takeLastBackup returns an error if destroy must stop.
func takeLastBackup(ctx context.Context, sess *session.Session, stack string, spec *stacks.Spec, plan backups.LastBackup, opts destroyOptions) error {
	if !plan.Answered() {
		return nil
	}

	show := sess.Display()
	err := sess.Last(stack).With(ctx, func(s ops.Stack, _ *stacks.Outputs) error {
		if err := plan.TakeClosed(ctx, s, opts.timeout); err != nil || !plan.Closes() || !onlyOnServers(spec) {
			return err
		}
		return saveHere(ctx, sess, s, plan.Limit(opts.timeout))
	})
	show.Close()

	switch {
	case ctx.Err() != nil:
		return ops.WithNext(ctx.Err(), "nothing was removed; %s skips the backup", "destroy --no-backup")
	case err != nil && !plan.Optional:
		return refuseLoss(sess, fmt.Errorf("the last backup has failed: %w", err))
	case err != nil:
		apply.WarnAboutBackups(sess, "the backups may lack the latest data: "+err.Error())
	}
	return nil
}

// onlyOnServers reports whether the stack's own servers keep its backups. Users give these up after destroy.
func onlyOnServers(spec *stacks.Spec) bool { return spec.Facts().Depot && spec.BackupFolder() == "" }

// saveHere stores a complete backup on this machine, unless the stack has no data.
func saveHere(ctx context.Context, sess *session.Session, s ops.Stack, timeout time.Duration) error {
	catalog, err := sess.Backups()
	if err != nil {
		return err
	}

	const full = true // an earlier one may have damage
	progress := func(keys int64) { s.Show.Wait(view.KeyCount(keys) + " so far") }
	info, err := backups.Save(ctx, s, catalog.Dir(), sess.Now(), full, timeout, progress)
	switch {
	case errors.Is(err, coordinator.ErrEmpty):
		return nil
	case err != nil:
		return err
	case len(info.Missing) > 0:
		return errors.New(info.Lacks())
	}
	s.Say("Backup %s is in %s on this machine. Keep it secret.", info.Name, catalog.Dir())
	return nil
}

// reopen undoes the closing of a stack of which destroy has removed nothing.
func reopen(ctx context.Context, sess *session.Session, stack string) {
	err := sess.Last(stack).With(context.WithoutCancel(ctx), func(s ops.Stack, _ *stacks.Outputs) error { return s.Reopen(ctx) })
	if err != nil {
		sess.Warnf("its services may still be stopped: %s. %s starts them.", err, sess.Command("backup cancel"))
	}
}

// warnOfUnsaved names the data that is in no backup, as far as the stack and its backups can be read.
func warnOfUnsaved(ctx context.Context, sess *session.Session, spec *stacks.Spec) []backup.Part {
	catalog, err := sess.Backups()
	if err != nil {
		return nil
	}

	var holdings backups.Holdings
	_ = sess.Last(spec.Stack).With(ctx, func(s ops.Stack, _ *stacks.Outputs) (err error) { // it may be broken
		holdings, err = backups.HoldingsOf(ctx, s)
		return err
	})

	unsaved, _ := catalog.Unsaved(ctx, holdings) // destroy also works without access to the backups
	if len(unsaved) > 0 {
		apply.WarnAboutBackups(sess, "this data is in no backup: "+backup.JoinParts(unsaved))
	}
	return unsaved
}
