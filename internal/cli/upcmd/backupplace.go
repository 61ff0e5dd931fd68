package upcmd

import (
	"context"
	"fmt"
	"time"

	"devctl/internal/cli/session"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/provision"
	"devctl/stacks"
)

const foreignBackups = "the latest backup in %s, %s, is from another stack of this name. If that one still runs, " +
	"give this one its own bucket, or recover may choose the wrong data"

// checkBackupPlace takes a backup if a stack on the user's own servers has left all of its own behind, on a removed
// server or in another bucket. It only warns, because the update itself is done.
func checkBackupPlace(ctx context.Context, d *session.Session, spec *stacks.Spec, now provision.Running) {
	if !spec.Facts().Depot {
		return
	}
	if err := fillBackupPlace(ctx, d, spec, now); err != nil && ctx.Err() == nil {
		warnAboutBackups(d, fmt.Sprintf("the stack may have no backup: %s; %s takes one", err, d.Command("backup create")))
	}
}

func fillBackupPlace(ctx context.Context, d *session.Session, spec *stacks.Spec, now provision.Running) error {
	show := d.Display()
	defer show.Close()
	s, err := d.Connected(now.Outputs)
	if err != nil {
		return err
	}
	defer s.API.Close()
	catalog := backups.Catalog{Spec: spec, Cloud: d.Driver(spec.Provider)}
	place, err := catalog.InspectPlace(ctx, s)
	switch {
	case place.Foreign != "":
		warnAboutBackups(d, fmt.Sprintf(foreignBackups, catalog.KeptIn(), place.Foreign))
	case place.LacksOwn && now.Status.Backups.Last != nil:
		_, err = backups.Create(ctx, s, time.Hour)
	}
	return err
}
