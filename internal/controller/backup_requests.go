package controller

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"time"

	"devctl/internal/api"
	"devctl/internal/backup"
)

// postBackup creates a task for the leader to take a backup. It responds with the task.
func (c *controller) postBackup(w http.ResponseWriter, r *http.Request) error {
	s, err := c.read(r.Context())
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	if c.place(s) == nil {
		return errNoBackups
	}
	var task api.BackupTask
	err = c.noteBackups(r.Context(), func(b *api.BackupStatus) error {
		if halfRestored(b.Restore) {
			return onlyPart(b.Restore, "a new backup would be partial")
		}
		if !b.Backup.Running() {
			now := s.now(c.self.Name, time.Now())
			b.Backup = &api.BackupTask{Backup: backup.Name(now), Begun: now}
		}
		task = *b.Backup
		return nil
	})
	return c.answerTask(w, r, "backup", task, err)
}

// postRestore creates a task for the leader to restore a backup. It responds with the task.
func (c *controller) postRestore(w http.ResponseWriter, r *http.Request) error {
	var req api.RestoreRequest
	if err := readJSON(r, &req); err != nil {
		return err
	}
	s, err := c.read(r.Context())
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	store := c.place(s)
	if store == nil {
		return errNoBackups
	}
	if s.deployment.Redis.Shards == 0 {
		return errNoCluster
	}
	info, err := store.Find(r.Context(), req.Backup)
	if errors.Is(err, fs.ErrNotExist) {
		return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("there is no backup %q", req.Backup), Hint: "`devctl backup list` shows them."}
	} else if err != nil {
		return err
	}
	empty := false
	if t := s.backups.Restore; halfRestored(t) && t.Backup != info.Name {
		keys, err := c.countKeys(r.Context(), s)
		if err != nil {
			return &api.Error{Status: http.StatusServiceUnavailable, Message: err.Error()}
		}
		empty = keys == 0 // no key of the other restore is left
	}
	var task api.BackupTask
	err = c.noteBackups(r.Context(), func(b *api.BackupStatus) error {
		before := b.Restore
		if before.Running() && before.Backup != info.Name {
			return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("backup %s is being restored", before.Backup), Hint: "`devctl status` shows how far it is."}
		}
		if halfRestored(before) && before.Backup != info.Name && !empty {
			return onlyPart(before, "no other one can be restored")
		}
		if !before.Running() {
			b.Restore = &api.BackupTask{Backup: info.Name, Begun: s.now(c.self.Name, time.Now()), Of: info.Cluster().Keys(), Writing: halfRestored(before) && before.Backup == info.Name}
		}
		task = *b.Restore
		return nil
	})
	return c.answerTask(w, r, "restore of a backup", task, err)
}

func (c *controller) answerTask(w http.ResponseWriter, r *http.Request, what string, task api.BackupTask, err error) error {
	if refusal := (*api.Error)(nil); errors.As(err, &refusal) {
		return refusal
	} else if err != nil {
		return c.unavailable(r.Context(), err)
	}
	c.record(r, "%s requested", what)
	writeJSON(w, http.StatusOK, task)
	return nil
}

var errNoBackups = &api.Error{Status: http.StatusNotImplemented, Message: "this stack has no persistent storage for backups",
	Hint: "`devctl backup save` saves one to your machine."}

var errNoCluster = &api.Error{Status: http.StatusConflict, Message: "the backup has keys of a Redis Cluster, but the stack has none",
	Hint: "`devctl backup restore --server NAME` restores one of its Redis servers."}
