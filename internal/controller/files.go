package controller

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"devctl/internal/api"
	"devctl/internal/backup"
	"devctl/internal/redis"
)

// Backups that devctl stores itself are transferred through the API, one shard at a time. Every controller can serve
// them.

// getShard streams the data of a shard. The file ends with its checksum, so the client knows whether it is complete.
func (c *controller) getShard(w http.ResponseWriter, r *http.Request) error {
	shard, err := strconv.Atoi(r.URL.Query().Get("shard"))
	if err != nil {
		return &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("shard=%q is not a number", r.URL.Query().Get("shard"))}
	}
	data, err := shardSource{c}.Open(r.Context(), shard)
	if refusal := (*api.Error)(nil); errors.As(err, &refusal) {
		return refusal
	} else if err != nil {
		return &api.Error{Status: http.StatusServiceUnavailable, Message: fmt.Sprintf("cannot copy shard %d: %v", shard+1, err)}
	}
	c.sendFile(w, r, data)
	return nil
}

// sendFile responds with a file, and closes it.
func (c *controller) sendFile(w http.ResponseWriter, r *http.Request, data io.ReadCloser) {
	defer func() { _ = data.Close() }()
	w.Header().Set("Content-Type", "application/octet-stream")
	if _, err := io.Copy(&patientWriter{w: w, control: http.NewResponseController(w)}, data); err != nil {
		c.log.Warn("transfer failed", "url", r.URL.String(), "error", err)
		panic(http.ErrAbortHandler) // the response has started, and must not look complete
	}
}

// postKeys writes the keys of one file of a backup. It rejects the first file if the stack has keys.
func (c *controller) postKeys(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	name := query.Get("backup")
	before, err1 := strconv.ParseInt(query.Get("before"), 10, 64)
	total, err2 := strconv.ParseInt(query.Get("keys"), 10, 64)
	if _, err := backup.Begun(name); errors.Join(err, err1, err2) != nil {
		return &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("%q does not name a file of a backup", r.URL.RawQuery)}
	}
	s, err := c.read(r.Context())
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	shards, err := s.wholeShards()
	if err != nil {
		return &api.Error{Status: http.StatusServiceUnavailable, Message: err.Error()}
	}
	if len(shards) == 0 {
		return errNoCluster
	}
	admin, err := c.redisAs(r.Context(), api.RedisUserAdmin, api.SecretRedisAdmin)
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	if err := c.beginKeys(r.Context(), name, total, primaries(shards), admin); err != nil {
		return err
	}
	done := before
	restorer := s.restorer(admin, func(keys int) { done += int64(keys) })
	failed := restorer.Restore(r.Context(), patientReader{r.Body, http.NewResponseController(w)})
	// Record this even if the client is gone, because the written keys stay.
	err = c.noteBackups(context.WithoutCancel(r.Context()), func(b *api.BackupStatus) error {
		if b.Restore == nil || b.Restore.Backup != name {
			return errors.New("another restore has started")
		}
		b.Restore.Keys = done
		if failed == nil && query.Get("last") == "true" {
			b.Restore.Problem = ""
		} else if failed != nil {
			b.Restore.Problem = failed.Error()
		}
		return nil
	})
	if err := errors.Join(failed, err); err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, struct{}{})
	return nil
}

// beginKeys records that a client restores a backup. A client may continue a restore that it has started. Otherwise the
// stack must be empty.
func (c *controller) beginKeys(ctx context.Context, name string, total int64, primaries []string, admin redis.Credentials) error {
	held, err := redis.CountKeys(ctx, primaries, admin)
	if err != nil {
		return &api.Error{Status: http.StatusServiceUnavailable, Message: err.Error()}
	}
	err = c.noteBackups(ctx, func(b *api.BackupStatus) error {
		before := b.Restore
		if before.Running() {
			return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("backup %s is being restored", before.Backup), Hint: "`devctl status` shows how far it is."}
		}
		if halfRestored(before) && before.Backup == name {
			return nil
		}
		if held > 0 {
			return &api.Error{Status: http.StatusConflict, Message: notEmpty(held)}
		}
		now := time.Now()
		b.Restore = &api.BackupTask{Backup: name, Begun: now, Ended: now, Of: total, Writing: true, Problem: "devctl has not sent all of its files"}
		return nil
	})
	if refusal := (*api.Error)(nil); err != nil && !errors.As(err, &refusal) {
		return c.unavailable(ctx, err)
	}
	return err
}

// patientReader gives every piece of a long request its own deadline.
type patientReader struct {
	in      io.Reader
	control *http.ResponseController
}

func (p patientReader) Read(piece []byte) (int, error) {
	now := time.Now()
	// The response comes after the last piece. Until then the server keeps reading, to notice when the client disconnects.
	if err := errors.Join(p.control.SetReadDeadline(now.Add(transferTimeout)), p.control.SetWriteDeadline(now.Add(transferTimeout))); err != nil {
		return 0, err
	}
	return p.in.Read(piece)
}

// transferTimeout is the time limit for writing the keys of one piece of a file.
const transferTimeout = 5 * time.Minute
