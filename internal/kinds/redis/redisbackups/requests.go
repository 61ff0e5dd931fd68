package redisbackups

import (
	"errors"
	"io/fs"
	"net/http"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

// postRestore creates a task for the leader to restore a backup. It responds with the task.
func (k keeper) postRestore(w http.ResponseWriter, r *http.Request, req api.RestoreRequest) error {
	current, err := look(r.Context(), k.Controller)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	store := k.Backups(current.Deployment)
	if store == nil {
		return backup.ErrNoPlace
	}
	if current.Deployment.Redis.Shards == 0 {
		return errNoCluster
	}

	info, err := store.Find(r.Context(), req.Backup)
	if errors.Is(err, fs.ErrNotExist) {
		return kind.Refuse(http.StatusNotFound, "`devctl backup list` shows them.", "there is no backup %q", req.Backup)
	}
	if err != nil {
		return err
	}
	if info.LacksCluster() {
		return &api.Error{Status: http.StatusConflict, Message: info.Lacks(), Hint: "`devctl backup list` shows older ones."}
	}

	empty := false
	if last := current.backups.Restore; halfRestored(last) && last.Backup != info.Name {
		keys, err := countKeys(r.Context(), k.Controller, current)
		if err != nil {
			return &api.Error{Status: http.StatusServiceUnavailable, Message: err.Error()}
		}
		empty = keys == 0 // no key of the other restore is left
	}

	var task api.BackupTask
	err = kind.Backups.Update(r.Context(), k.Store, func(status *api.BackupStatus) error {
		before := status.Restore
		if before.Running() && before.Backup != info.Name {
			return kind.Refuse(http.StatusConflict, "`devctl status` shows how far it is.",
				"backup %s is being restored", before.Backup)
		}
		if halfRestored(before) && before.Backup != info.Name && !empty && !req.Replace {
			return onlyPart(before, "no other one can be restored")
		}
		if !before.Running() {
			status.Restore = &api.BackupTask{Backup: info.Name, Begun: current.Time, Of: info.Cluster().Keys(), NoBackup: req.NoBackup}
			inherit(status.Restore, before, req.Replace)
		}
		task = *status.Restore
		return nil
	})
	if err != nil {
		return k.Explain(r.Context(), err)
	}

	k.Record(r, "restore of a backup requested")
	return httpbody.OK(w, task)
}

var errNoCluster = &api.Error{Status: http.StatusConflict, Message: "the backup has keys of a Redis Cluster, but the stack has none",
	Hint: "`devctl backup restore --redis NAME` restores one of its Redis servers."}
