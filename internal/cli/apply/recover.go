package apply

import (
	"context"
	"errors"
	"strings"

	"devctl/internal/cli/session"
	"devctl/internal/ops/backups"
	"devctl/stacks"
)

// Recover is up for a lost stack that the caller has locked.
func Recover(ctx context.Context, sess *session.Session, spec *stacks.Spec, rebuild *backups.Rebuild) error {
	opts := Options{Confirmed: sess.Global.Yes, Brief: true, rebuild: rebuild}
	opts.Services.Saved = rebuild.Images.Saved
	running, err := BringUp(ctx, sess, spec, nil, opts)
	if err != nil {
		return err
	}
	if err := sess.Services().NoteRebuild(spec.Stack, ""); err != nil {
		return err
	}

	backupErr := protect(ctx, sess, spec, running, false)

	sess.Say("Recovered stack %s from backup %s.", spec.Stack, rebuild.From.Name)
	if len(spec.Apps) > 0 {
		sayAppsWait(sess, spec, rebuild.Backups.Spec.Stack)
	}
	return errors.Join(writeSummary(sess, spec, running.Outputs, running.Status, true, nil), backupErr)
}

// sayAppsWait says how the apps of a recovered stack run again. lost is the name of the stack that had the backup.
func sayAppsWait(sess *session.Session, spec *stacks.Spec, lost string) {
	sess.Say("These apps have their data back, but do not run yet: %s.", strings.Join(spec.Apps, ", "))
	sess.Say("Create a new access file with %s, and run `devctl deploy` with it in each app's repository.",
		sess.Command("access grant NAME --role operator --for 2160h"))
	if lost != spec.Stack {
		sess.Say("First copy the app's files for stack %s there: %s to %s, .env.%[1]s to .env.%[4]s, "+
			"and compose.%[1]s.yaml to compose.%[4]s.yaml.",
			lost, stacks.AppSecretsName(lost), stacks.AppSecretsName(spec.Stack), spec.Stack)
	}
}
