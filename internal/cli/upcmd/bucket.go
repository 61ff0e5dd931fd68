package upcmd

import (
	"context"
	"fmt"

	"devctl/internal/backup"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/driver"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/stacks"
)

// holdBackups keeps the bucket's rule from deleting the backups of a stack that takes no more. If that fails, destroy
// stops, unless it needs no backup. It reports whether the backups are known to stay. spec may be nil.
func holdBackups(ctx context.Context, d *session.Session, spec *stacks.Spec, last backups.LastBackup) (stay bool, err error) {
	if spec == nil || spec.BackupFolder() == "" {
		return true, nil
	}

	expiry, err := apply.ExpiryOf(ctx, d, spec)
	if expiry != nil {
		err = expiry.Suspend(ctx)
	}
	if err != nil && !last.Optional {
		err = fmt.Errorf("the bucket's rule would delete the last backup: %w", err)
		return false, refuseLoss(d, ops.WithNext(err, "use credentials that may change the rule"))
	}

	days, err := backups.Catalog{Spec: spec, Cloud: d.Driver(spec.Provider)}.CheckRetention(ctx)
	return err == nil && days == 0, nil
}

// tellOfBucket says whether the bucket or the server of a destroyed stack has a backup. stay is from holdBackups.
func tellOfBucket(ctx context.Context, d *session.Session, spec *stacks.Spec, stay bool) {
	folder := backups.Catalog{Spec: spec, Cloud: d.Driver(spec.Provider)}.KeptIn()
	switch count, known := countBackups(ctx, d, spec); {
	case !known:
		d.Say("If it has backups, they stay in %s. %s shows them.", folder, d.Command("backup list"))
	case count == 0:
		d.Say("There is no backup of the whole stack in %s.", folder)
	case stay:
		d.Say("Its backups stay in %s, until you delete them.\n  %s creates the stack again with their data.",
			folder, d.Command("recover"))
	default:
		d.Say("Its backups stay in %s, until the bucket's rule deletes them.\n  %s creates the stack again with their data.",
			folder, d.Command("recover"))
	}
}

func countBackups(ctx context.Context, d *session.Session, spec *stacks.Spec) (count int, known bool) {
	if stored := d.Driver(spec.Provider).Stored; stored != nil {
		all, err := stored.Backups(ctx, spec)
		unreadable, err := backup.SplitUnreadable(err)
		return len(all) + len(unreadable), err == nil
	}
	opened, err := d.Account(ctx, spec, "")
	account, inspects := opened.(driver.Inspector)
	if err != nil || !inspects {
		return 0, false
	}
	all, err := account.BackupFolder(spec.BackupFolder()).List(ctx)
	return len(all), err == nil
}
