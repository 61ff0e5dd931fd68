package backups

import (
	"context"
	"errors"
	"slices"

	"devctl/internal/backup"
	"devctl/internal/ops"
)

// PlaceReport says whose backups are in the place where a stack stores its own.
type PlaceReport struct {
	// Foreign names the latest backup there, if another stack of the same name has taken it.
	Foreign string
	// LacksOwn is set if none of them is from this stack.
	LacksOwn bool
}

// InspectPlace tells the backups of a running stack from those of others by their key.
func (c Catalog) InspectPlace(ctx context.Context, s ops.Stack) (PlaceReport, error) {
	key, noKey := ops.Ask(ctx, s.API.BackupKey)
	kept, noList := ops.Ask(ctx, func(ctx context.Context) ([]backup.Info, error) { return c.Cloud.Backups(ctx, c.Spec) })
	if err := errors.Join(noKey, noList); err != nil {
		return PlaceReport{}, err
	}
	return reportOn(kept, backup.KeyID(key)), nil
}

func reportOn(kept []backup.Info, keyID string) (r PlaceReport) {
	isOwn := func(b backup.Info) bool { return b.Secrets != nil && b.Secrets.KeyID == keyID }
	r.LacksOwn = !slices.ContainsFunc(kept, isOwn)
	if len(kept) > 0 && !isOwn(kept[0]) {
		r.Foreign = kept[0].Name
	}
	return r
}
