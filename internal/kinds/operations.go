package kinds

import (
	"context"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/maintenance/disruption"
)

// Operations returns all that have not ended.
func Operations(s kind.State) []api.Operation {
	return slices.Concat(kind.Backups.In(s.Values).Operations(), s.Stored().Fillings(), disruption.Operations(s))
}

// CheckNoTurn refuses an operation that needs nodes which may go down.
func CheckNoTurn(s kind.State, nodes ...string) error {
	for _, turn := range disruption.Operations(s) {
		if slices.Contains(nodes, turn.Subject) {
			return kind.RefuseDuring(turn)
		}
	}
	return nil
}

// StartMove lets the leader move volumes.
func StartMove(ctx context.Context, store kind.Store, req api.MoveRequest, holder string, now time.Time) (api.Drop, error) {
	drop := dropOf(api.ActivityMove, api.VolumeGroup{Names: req.Names, From: req.From, To: req.To})
	drop.Holder = holder
	return backups.Start(ctx, store, drop, now)
}

// StartSave lets the leader stop the services of volumes, and save these in their own backup.
func StartSave(ctx context.Context, store kind.Store, volumes []string, now time.Time) (api.Drop, error) {
	drop := dropOf(api.ActivitySave, api.VolumeGroup{Names: volumes})
	drop.Replaced = true
	return backups.Start(ctx, store, drop, now)
}

func dropOf(action api.Activity, group api.VolumeGroup) api.Drop {
	return api.Drop{DropSubject: api.DropVolume.Named(group.Names[0]), Action: action, Restore: true, Group: &group}
}
