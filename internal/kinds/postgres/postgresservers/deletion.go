package postgresservers

import (
	"context"

	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/kinds/kind"
)

// markDeleted notes in a server's archive that a user has deleted it, so that `recover` leaves it out.
func (k keeper) markDeleted(ctx context.Context, now kind.State, s Server) error {
	place := k.Backups(now.Deployment)
	if place == nil {
		return nil
	}
	key, err := k.BackupKey(ctx)
	if err != nil {
		return err
	}
	archive := wal.Archive{Server: s.Name, ID: s.Archive, KeyID: backup.KeyID(key)}
	return place.AddEntry(ctx, wal.Entry{Archive: archive, Time: now.Time, Kind: wal.Deleted}, nil)
}
