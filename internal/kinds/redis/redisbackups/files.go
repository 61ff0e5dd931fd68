package redisbackups

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/redis"
)

// Backups that devctl stores itself are transferred through the API, one shard at a time. Every controller can serve
// them.

// getShard streams the data of a shard. The file ends with its checksum, so the client knows whether it is complete.
func (k keeper) getShard(w http.ResponseWriter, r *http.Request) error {
	shard, err := strconv.Atoi(r.URL.Query().Get("shard"))
	if err != nil {
		return kind.Refuse(http.StatusBadRequest, "", "shard=%q is not a number", r.URL.Query().Get("shard"))
	}
	data, err := openShard(r.Context(), k.Controller, state.copyable, shard)
	if refusal, ok := errors.AsType[*api.Error](err); ok {
		return refusal
	} else if err != nil { // not as unavailable: the client would ask again and again, and save no other part
		return kind.Refuse(http.StatusConflict, "", "cannot copy shard %d: %v", shard+1, err)
	}
	httpbody.SendFile(w, r, data, k.Log)
	return nil
}

// postKeys writes the keys of one file of a backup. It rejects the first file if the stack has keys, unless they may
// be replaced.
func (k keeper) postKeys(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	name := query.Get("backup")
	before, beforeErr := strconv.ParseInt(query.Get("before"), 10, 64)
	total, totalErr := strconv.ParseInt(query.Get("keys"), 10, 64)
	_, nameErr := backup.Begun(name)
	if errors.Join(nameErr, beforeErr, totalErr) != nil {
		return kind.Refuse(http.StatusBadRequest, "", "%q does not name a file of a backup", r.URL.RawQuery)
	}

	current, err := look(r.Context(), k.Controller)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	shards, err := current.wholeShards()
	if err != nil {
		return &api.Error{Status: http.StatusServiceUnavailable, Message: err.Error()}
	}
	if len(shards) == 0 {
		return errNoCluster
	}
	admin, err := rediscluster.Admin(r.Context(), k.Controller)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}

	req := api.KeysRequest{Backup: name, Keys: total, Replace: query.Get("replace") == "true"}
	task, err := k.beginKeys(r.Context(), req, primaries(shards), admin)
	if err != nil {
		return err
	}

	done := before
	restorer := current.restorer(admin, func(keys int) { done += int64(keys) })
	restorer.Replace = task.Replace
	file := httpbody.Reader(w, r.Body)
	what := backups.Replacing(r, wholeCluster, name)
	what.Continues = before > 0
	what.More = query.Get("last") != "true"
	restoreErr := writeAs(r.Context(), k.Controller, task, what, func(ctx context.Context) error { return restorer.Restore(ctx, file) })

	// Record this even if the client is gone, because the written keys stay.
	err = kind.Backups.Update(context.WithoutCancel(r.Context()), k.Store, func(status *api.BackupStatus) error {
		if status.Restore == nil { // a backup has found no keys yet, and has taken the restore as given up
			status.Restore = &task
		}
		if status.Restore.Backup != name {
			return errors.New("another restore has started")
		}
		status.Restore.Keys = done
		if restoreErr == nil && !what.More {
			status.Restore.Problem = ""
		} else if restoreErr != nil {
			status.Restore.Problem = restoreErr.Error()
		}
		return nil
	})
	if err := errors.Join(restoreErr, err); err != nil {
		return httpbody.Abandon(file, err)
	}
	return httpbody.OK(w, struct{}{})
}

// beginKeys records that a client restores a backup. A client may continue a restore that it has started. Otherwise the
// stack must be empty, or its keys may be replaced.
func (k keeper) beginKeys(ctx context.Context, req api.KeysRequest, primaries []string, admin redis.Credentials) (api.BackupTask, error) {
	held, err := redis.CountKeys(ctx, primaries, admin)
	if err != nil {
		return api.BackupTask{}, &api.Error{Status: http.StatusServiceUnavailable, Message: err.Error()}
	}

	// It counts as ended, because the leader has no work with it.
	now := time.Now()
	task := api.BackupTask{Backup: req.Backup, Begun: now, Ended: now, Of: req.Keys, Problem: "devctl has not sent all of its files"}
	err = kind.Backups.Update(ctx, k.Store, func(b *api.BackupStatus) error {
		before := b.Restore
		if before.Running() {
			return kind.Refuse(http.StatusConflict, "`devctl status` shows how far it is.",
				"backup %s is being restored", before.Backup)
		}

		inherit(&task, before, req.Replace)
		if !task.Writing && !task.Replace {
			if held > 0 {
				return &api.Error{Status: http.StatusConflict, Message: notEmpty(held)}
			}
			task.Writing = true
		}
		if halfRestored(before) && before.Backup == task.Backup {
			task.Keys = before.Keys
		}
		b.Restore = &task
		return nil
	})
	return task, k.Explain(ctx, err)
}
