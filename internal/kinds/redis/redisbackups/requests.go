package redisbackups

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

// postRestore creates a task for the leader to restore a backup. It responds with the task.
func (k keeper) postRestore(w http.ResponseWriter, r *http.Request) error {
	var req api.RestoreRequest
	if err := httpbody.ReadJSON(r, &req); err != nil {
		return err
	}
	s, err := look(r.Context(), k.Controller)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	store := k.Backups(s.Deployment)
	if store == nil {
		return backup.ErrNoPlace
	}
	if s.Deployment.Redis.Shards == 0 {
		return errNoCluster
	}
	info, err := store.Find(r.Context(), req.Backup)
	if errors.Is(err, fs.ErrNotExist) {
		return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("there is no backup %q", req.Backup), Hint: "`devctl backup list` shows them."}
	} else if err != nil {
		return err
	}
	if info.LacksCluster() {
		return &api.Error{Status: http.StatusConflict, Message: info.Lacks(), Hint: "`devctl backup list` shows older ones."}
	}
	empty := false
	if t := s.backups.Restore; halfRestored(t) && t.Backup != info.Name {
		keys, err := countKeys(r.Context(), k.Controller, s)
		if err != nil {
			return &api.Error{Status: http.StatusServiceUnavailable, Message: err.Error()}
		}
		empty = keys == 0 // no key of the other restore is left
	}
	var task api.BackupTask
	err = kind.Backups.Update(r.Context(), k.Store, func(b *api.BackupStatus) error {
		before := b.Restore
		if before.Running() && before.Backup != info.Name {
			return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("backup %s is being restored", before.Backup), Hint: "`devctl status` shows how far it is."}
		}
		if halfRestored(before) && before.Backup != info.Name && !empty {
			return onlyPart(before, "no other one can be restored")
		}
		if !before.Running() {
			b.Restore = &api.BackupTask{Backup: info.Name, Begun: s.Time, Of: info.Cluster().Keys(), Writing: halfRestored(before) && before.Backup == info.Name}
		}
		task = *b.Restore
		return nil
	})
	if refusal, ok := errors.AsType[*api.Error](err); ok {
		return refusal
	} else if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	k.Record(r, "restore of a backup requested")
	httpbody.WriteJSON(w, http.StatusOK, task)
	return nil
}

var errNoCluster = &api.Error{Status: http.StatusConflict, Message: "the backup has keys of a Redis Cluster, but the stack has none",
	Hint: "`devctl backup restore --server NAME` restores one of its Redis servers."}
