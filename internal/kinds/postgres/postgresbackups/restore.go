package postgresbackups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/postgres"
)

// Restore is the first line of POST /v1/postgres/restore.
type Restore struct {
	Name string    `json:"name"` // of the server that gets the data; a missing one is created
	From wal.Point `json:"from"`
	// Replace is the server's archive, if the user has agreed to replace its data.
	Replace string `json:"replace,omitempty"`
	// NoBackup replaces that data without a drop.
	NoBackup bool `json:"noBackup,omitempty"`
	// Key opens the archive of an earlier stack.
	Key string `json:"key,omitempty"`
	// Contents is set if the data follows. Otherwise it is in the stack's place for backups.
	Contents *Contents `json:"contents,omitempty"`
}

// Body returns the request. data is nil without Contents.
func (r Restore) Body(data func(io.Writer) error) io.ReadCloser { return nodejob.Body(r, data) }

func (k keeper) postRestore(w http.ResponseWriter, r *http.Request) error {
	if err := httpbody.Unlimited(w); err != nil {
		return err
	}
	var req Restore
	rest, err := nodejob.ReadLine(r.Body, &req)
	if err != nil {
		return &api.Error{Status: http.StatusBadRequest, Message: "cannot read the request: " + err.Error()}
	}
	if req.Contents == nil {
		_, _ = io.Copy(io.Discard, rest) // only then does the server notice that the client is gone
	}
	if err := k.restore(r.Context(), req, kind.Caller(r), rest); err != nil {
		_, _ = io.Copy(io.Discard, rest) // otherwise the client sees a broken connection, and tries again
		return refuse(err)
	}
	k.Record(r, "PostgreSQL server %s restored to %s", req.Name, api.ExactTime(req.From.Time))
	return httpbody.OK(w, struct{}{})
}

// restore prepares the data next to that of one copy. Only then does the server change to it, with a new archive.
func (k keeper) restore(ctx context.Context, req Restore, holder string, sent io.Reader) error {
	s, err := k.Look(ctx)
	if err != nil {
		return k.Unavailable(ctx, err)
	}
	if s.Deployment == nil || !postgreshost.On(*s.Deployment) {
		return fmt.Errorf("the stack does not run PostgreSQL: add `%s: {}` to the spec, and run `devctl up`", postgreshost.Setting)
	}
	contents, data, err := k.open(ctx, s, req, sent)
	if err != nil {
		return err
	}
	if err := contents.Server.CheckArchitecture(runtime.GOARCH, !s.Deployment.Facts().Remote); err != nil {
		return err
	}
	if err := k.admit(ctx, s, req, contents.Server.Server); err != nil {
		return err
	}
	s, j, one, err := k.awaitCopy(ctx, req.Name)
	if err != nil {
		return err
	}
	if err := req.mayReplace(one); err != nil {
		return err
	}

	saves := !req.NoBackup && k.mayHaveData(ctx, s, one)
	if saves { // the drop would only find that out after the whole transfer
		if err := k.checkArchiving(ctx, s, one); err != nil {
			return backups.RefuseUnsaved(api.DropPostgres.Named(one.Name), err.Error())
		}
	}

	j.Step, j.Restore = restoreData, &restoreJob{
		Replay: contents.Replay, Image: s.Deployment.Images.Ref(postgreshost.Image), SQL: one.LoginSQL(), Archive: nextArchive(one.Archive, s.Time),
	}
	if err := j.run(ctx, k.Controller, s, data, nil); err != nil {
		return err
	}

	if !saves {
		return k.changeData(ctx, one, j)
	}
	what := backups.Replacement{DropSubject: api.DropPostgres.Named(one.Name), Holder: holder, From: req.From.ID, Atomic: true}
	return backups.Replace(ctx, k.Controller, what, func(ctx context.Context) error {
		if err := k.changeData(ctx, one, j); err != nil {
			return err
		}
		k.awaitPrimary(ctx, one.Name, j.Restore.Archive)
		return nil
	})
}

// mayHaveData reports whether a server has run, unless all its members say that their disks are empty.
func (k keeper) mayHaveData(ctx context.Context, s kind.State, one postgresservers.Server) bool {
	if one.Archive == api.NoArchive {
		return false
	}

	for _, c := range one.Copies {
		empty := false
		err := job{Step: checkVolume, Server: one.PostgresServer, Copy: c}.run(ctx, k.Controller, s, nil, func(r result, _ io.Reader) error {
			empty = r.Empty
			return nil
		})
		if err != nil || !empty {
			return true
		}
	}
	return false
}

// checkArchiving fails if a server has tables, and its commits do not reach its archive.
func (k keeper) checkArchiving(ctx context.Context, s kind.State, one postgresservers.Server) error {
	if blank, _ := postgresservers.IsBlank(ctx, k.Controller, s, one); blank { // otherwise the archive says more
		return nil
	}
	if k.Backups(s.Deployment) == nil {
		return backup.ErrNoPlace
	}
	_, err := archiveServer(ctx, k.Controller, one.Name)
	return err
}

// awaitPrimary waits until a server runs with the data of a new archive. Until then, an old member could acknowledge commits.
func (k keeper) awaitPrimary(ctx context.Context, name, archive string) {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	for range backoff.Ticks(ctx, 250*time.Millisecond) {
		_, one, err := k.look(ctx, name)
		if _, leads := one.Primary(); err == nil && leads && one.Archive == archive {
			return
		}
	}
}

// changeData lets a server use the data that a job has prepared.
func (k keeper) changeData(ctx context.Context, one postgresservers.Server, j job) error {
	return postgresservers.Key.Update(ctx, k.Store, func(all *postgresservers.List) error {
		now, err := all.Find(one.Name)
		if err != nil {
			return err
		}
		if _, stays := now.Copy(j.Copy.Number); now.ID != one.ID || now.Archive != one.Archive || !stays {
			return errors.New("the server has changed during the restore")
		}
		now.Archive, now.Founder, now.Restored = j.Restore.Archive, 0, true
		for i := range now.Copies {
			now.Copies[i].State = api.CopyDown
		}
		return nil
	})
}

// open returns what a request restores, and how to write its data.
func (k keeper) open(ctx context.Context, s kind.State, req Restore, sent io.Reader) (Contents, func(io.Writer) error, error) {
	if req.Contents != nil {
		return *req.Contents, func(w io.Writer) error { _, err := io.Copy(w, sent); return err }, nil
	}
	place := k.Backups(s.Deployment)
	if place == nil {
		return Contents{}, nil, backup.ErrNoPlace
	}
	own, err := k.BackupKey(ctx)
	if err != nil {
		return Contents{}, nil, err
	}

	codec, err := CodecFor(req.From.Archive, func(id string) (string, error) {
		if backup.HasKey(own, id) {
			return backup.KeysIn(own)(id)
		}
		return backup.KeysIn(req.Key)(id)
	})
	if err != nil {
		return Contents{}, nil, &api.Error{Status: http.StatusConflict, Message: "an earlier stack has encrypted this backup with the key " + req.From.KeyID,
			Hint: "Copy this key to backup-keys/STACK in devctl's data folder, from a machine that created or destroyed that stack."}
	}
	return codec.Open(ctx, place, req.From)
}

func (r Restore) mayReplace(one postgresservers.Server) error {
	if one.Archive != api.NoArchive && one.Archive != r.Replace {
		return kind.ErrNotEmpty
	}
	return nil
}

// admit creates the server with its saved settings, unless it exists. Its copies then wait for data.
func (k keeper) admit(ctx context.Context, s kind.State, req Restore, saved postgresservers.Server) error {
	if saved.Version != postgres.Version {
		return fmt.Errorf("the backup is from PostgreSQL %d, but this devctl runs version %d", saved.Version, postgres.Version)
	}
	if one, exists := find(s, req.Name); exists {
		return req.mayReplace(one)
	}
	return postgresservers.Add(ctx, k.Controller, saved.Successor(req.Name, api.NoArchive, s.Time))
}

// copyTimeout is how long a restore waits for a copy with a volume. A new one may have to download its image.
const copyTimeout = 10 * time.Minute

// awaitCopy returns a job for a copy that can take the data. It prefers a replica, because the primary still has clients.
func (k keeper) awaitCopy(ctx context.Context, name string) (s kind.State, j job, one postgresservers.Server, err error) {
	for end := time.Now().Add(copyTimeout); ; {
		if s, one, err = k.look(ctx, name); err != nil {
			return s, j, one, err
		}
		err = errors.New("it has no members")
		for _, state := range []string{api.CopyReplica, api.CopyPrimary, api.CopySyncing, api.CopyDown} {
			for _, c := range slices.DeleteFunc(slices.Clone(one.Copies), func(c api.PostgresCopy) bool { return c.State != state }) {
				j = job{Step: checkVolume, Server: one.PostgresServer, Copy: c}
				if err = j.run(ctx, k.Controller, s, nil, nil); err == nil {
					return s, j, one, nil
				}
			}
		}
		if time.Now().After(end) || backoff.Sleep(ctx, 250*time.Millisecond) != nil {
			return s, j, one, fmt.Errorf("no member of the server can take the data: %w", err)
		}
	}
}

// nextArchive returns an ID that sorts after the last one, even if a clock was wrong.
func nextArchive(last string, now time.Time) string {
	if begun, err := backup.Begun(last); err == nil && !now.After(begun.Add(time.Millisecond)) {
		now = begun.Add(time.Millisecond)
	}
	return backup.Name(now)
}
