package backups

import (
	"context"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

// listTimeout limits the search for the backups of an earlier stack.
const listTimeout = time.Minute

// postImport notes that a user has imported data.
func (k keeper) postImport(w http.ResponseWriter, r *http.Request, s kind.State) error {
	if err := Note(r.Context(), k.Store, func(b *api.BackupStatus) { b.Imported = s.Time }); err != nil {
		return k.Unavailable(r.Context(), err)
	}
	return httpbody.OK(w, struct{}{})
}

// hasNewData reports whether a backup should not wait for the schedule: after the first deployment that works, and
// after an import.
func (s state) hasNewData(now time.Time) bool {
	b := s.backups
	if b.Last == nil && b.Successor {
		return false
	}

	untried := b.Backup == nil || b.Backup.Problem != ""
	imported := b.Imported.After(b.Checked) && !b.Imported.After(now) // a wrong clock must not cause endless backups
	return imported || b.Last == nil && untried && s.HasWorked
}

// scheduleEarly starts a backup of new data, unless that would hide the backups of an earlier stack from a restore.
func (l *leader) scheduleEarly(ctx context.Context, s state, now time.Time) error {
	if s.backups.Last == nil && l.hasPredecessor(ctx, s) {
		return Note(ctx, l.Store, func(b *api.BackupStatus) { b.Successor = true })
	}
	return Note(ctx, l.Store, func(b *api.BackupStatus) {
		if b.Last == nil {
			b.First = backup.Name(now)
		}
		schedule(b, now)
	})
}

// hasPredecessor reports whether an earlier stack has left backups, also the one that this stack was recovered from.
// Main nodes may not list every bucket. But `up` only creates a remote stack next to such backups if the user gives them up.
func (l *leader) hasPredecessor(ctx context.Context, s state) bool {
	place, canList := l.Backups(s.Deployment).(interface {
		List(context.Context) ([]backup.Info, error)
	})
	if !canList || facts.Of(s.Deployment.Endpoint.Platform).HidesBackups {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	all, err := place.List(ctx)
	if err != nil && len(all) == 0 {
		return !s.Deployment.Facts().Remote
	}

	return slices.ContainsFunc(all, func(info backup.Info) bool { return !info.Unused })
}
