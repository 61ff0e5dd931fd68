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
func holdBackups(ctx context.Context, sess *session.Session, spec *stacks.Spec, last backups.LastBackup) (stay bool, err error) {
	if spec == nil || spec.BackupFolder() == "" {
		return true, nil
	}

	expiry, err := apply.ExpiryOf(ctx, sess, spec)
	if expiry != nil {
		err = expiry.Suspend(ctx)
	}
	if err != nil && !last.Optional {
		err = fmt.Errorf("the bucket's rule would delete the last backup: %w", err)
		return false, refuseLoss(sess, ops.WithNext(err, "use credentials that may change the rule"))
	}

	days, err := backups.Catalog{Spec: spec, Cloud: sess.Driver(spec.Provider)}.CheckRetention(ctx)
	return err == nil && days == 0, nil
}

// tellOfBucket says whether the bucket or the server of a destroyed stack has a backup. stay is from holdBackups.
func tellOfBucket(ctx context.Context, sess *session.Session, spec *stacks.Spec, stay bool) {
	folder := backups.Catalog{Spec: spec, Cloud: sess.Driver(spec.Provider)}.KeptIn()
	switch count, known := countBackups(ctx, sess, spec); {
	case !known:
		sess.Say("If it has backups, they stay in %s. %s shows them.", folder, sess.Command("backup list"))
	case count == 0:
		sess.Say("There is no backup of the whole stack in %s.", folder)
	case stay:
		sess.Say("Its backups stay in %s, until you delete them.\n  %s creates the stack again with their data.",
			folder, sess.Command("recover"))
	default:
		sess.Say("Its backups stay in %s, until the bucket's rule deletes them.\n  %s creates the stack again with their data.",
			folder, sess.Command("recover"))
	}
}

func countBackups(ctx context.Context, sess *session.Session, spec *stacks.Spec) (count int, known bool) {
	if stored := sess.Driver(spec.Provider).Stored; stored != nil {
		all, err := stored.Backups(ctx, spec)
		unreadable, err := backup.SplitUnreadable(err)
		return len(all) + len(unreadable), err == nil
	}
	opened, err := sess.Account(ctx, spec, "")
	account, inspects := opened.(driver.Inspector)
	if err != nil || !inspects {
		return 0, false
	}
	all, err := account.BackupFolder(spec.BackupFolder()).List(ctx)
	return len(all), err == nil
}
