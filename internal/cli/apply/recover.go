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
func Recover(ctx context.Context, d *session.Session, spec *stacks.Spec, rebuild *backups.Rebuild) error {
	opts := Options{Confirmed: d.Global.Yes, Brief: true, rebuild: rebuild}
	opts.Services.Saved = rebuild.Images.Saved
	running, err := BringUp(ctx, d, spec, nil, opts)
	if err != nil {
		return err
	}
	if err := d.Services().NoteRebuild(spec.Stack, ""); err != nil {
		return err
	}

	backupErr := protect(ctx, d, spec, running, false)

	d.Say("Recovered stack %s from backup %s.", spec.Stack, rebuild.From.Name)
	if len(spec.Apps) > 0 {
		sayAppsWait(d, spec, rebuild.Backups.Spec.Stack)
	}
	return errors.Join(writeSummary(d, spec, running.Outputs, running.Status, true), backupErr)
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
