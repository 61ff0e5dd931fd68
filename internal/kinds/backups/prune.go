package backups

import (
	"net/http"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// postPrune lets the servers delete their older backups. It only stores a time, so that a server that is away neither
// keeps them nor brings them back.
func (k keeper) postPrune(w http.ResponseWriter, r *http.Request, req api.PruneRequest) error {
	ctx := r.Context()
	s, err := k.sources.look(ctx, k.Controller)
	if err != nil {
		return k.Unavailable(ctx, err)
	}
	earlier, err := read(ctx, k.Controller, earlierKey)
	if err != nil {
		return k.Unavailable(ctx, err)
	}
	verified, err := read(ctx, k.Controller, verifiedKey)
	if err != nil {
		return k.Unavailable(ctx, err)
	}

	sound := lists.Filter(s.listed(earlier), func(b api.Backup) bool { return verified[b.Name].Damage == "" })
	before, err := s.pruneTime(sound, req.Keep)
	if err != nil {
		return err
	}
	if err := Note(ctx, k.Store, func(b *api.BackupStatus) { b.PrunedBefore = before }); err != nil {
		return k.Unavailable(ctx, err)
	}
	k.Record(r, "older backups deleted")
	return httpbody.OK(w, before)
}

// pruneTime returns when the oldest backup that stays began. sound are those without known damage, the latest first.
func (s state) pruneTime(sound []api.Backup, keep int) (time.Time, error) {
	refuse := func(hint, why string) (time.Time, error) {
		return time.Time{}, kind.Refuse(http.StatusConflict, hint, "%s", why)
	}
	const create = "`devctl backup create` takes a new one."

	switch d := s.Deployment; {
	case keep < 1:
		return refuse("", "the last backup always stays")
	case d == nil || !d.Facts().Depot || d.Backups.Folder != "":
		return refuse("`devctl docs backups` says which rule deletes them.", "the backups of this stack are not on its servers")
	case d.Backups.Recovering != "" || s.backups.Restore.Running():
		return refuse("Try again when it has ended.", "a restore is reading the backups")
	case s.backups.Damage != "":
		return refuse(create, "the latest backup is damaged, so you may need an older one")
	case len(sound) == 0:
		return refuse(create, "this stack has no backup that could stay")
	}

	before, err := backup.Begun(sound[min(keep, len(sound))-1].Name)
	if err == nil && before.After(s.Time) { // all backups until then would go
		return refuse(create, "the latest backup is dated in the future")
	}
	return before, err
}
