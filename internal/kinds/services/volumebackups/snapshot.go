package volumebackups

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"devctl/internal/backup"
)

// repository is a folder with restic's repository and cache.
type repository string

// A repository has at most one of these files, with the ID of its last snapshot. Without sentFile, the next backup is a full one.
const (
	takenFile = "taken"
	sentFile  = "sent"
)

func (n *node) repository(job Job, volume string) repository {
	if job.Saved {
		return repository(n.work(volume, "saved"))
	}
	return repository(n.work(volume, "stored"))
}

func (r repository) path(name string) string { return filepath.Join(string(r), name) }

func (r repository) is(file, snapshot string) bool {
	text, err := os.ReadFile(r.path(file))
	return err == nil && snapshot != "" && string(text) == snapshot
}

// snapshot copies the volumes that have files into their repositories.
func (n *node) snapshot(ctx context.Context, job Job) (_ map[string]taken, err error) {
	out := map[string]taken{}
	defer func() {
		for name := range out {
			if err != nil {
				err = errors.Join(err, os.RemoveAll(string(n.repository(job, name))))
			}
		}
	}()
	for _, v := range job.Volumes {
		filled, err := HasFiles(filepath.Join(n.dir, v.Name, top))
		if r := n.repository(job, v.Name); filled {
			out[v.Name] = taken{KeyID: backup.KeyID(job.Key), Incremental: v.KeyID == backup.KeyID(job.Key) && r.is(sentFile, v.Snapshot)}
			err = n.begin(ctx, job.Key, r, out[v.Name].Incremental)
		}
		if err != nil {
			return nil, err
		}
	}
	if len(out) == 0 {
		return nil, nil
	}

	unlock, err := n.lock(ctx, pauseLock, job.Volumes)
	defer unlock()
	if err != nil {
		return out, err
	}
	lock := filepath.Join(n.locks, pauseLock+job.Volumes[0].Name)
	return out, n.services.paused(ctx, lock, job.Users, func() error { return n.copyAll(ctx, job, out) })
}

// copyAll copies volumes during their pause, and adds the snapshots to out.
func (n *node) copyAll(ctx context.Context, job Job, out map[string]taken) (err error) {
	// restic skips files by their times. A mapped file only gets a new time at the first write after a flush.
	if err := n.flush(ctx); err != nil {
		return err
	}

	begun := time.Now()
	for name, t := range out {
		if t.Snapshot, err = n.copy(ctx, job.Key, n.repository(job, name), name); err != nil {
			return err
		}
		out[name] = t
	}

	if slices.ContainsFunc(job.Users, user.hasCommand) { // that service still writes
		return nil
	}
	for name := range out {
		if err := n.checkUnchanged(name, begun); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) flush(ctx context.Context) error {
	_, err := n.services.output(ctx, "sync", "--file-system", n.dir)
	return err
}

// begin makes a repository ready for a snapshot.
func (n *node) begin(ctx context.Context, key string, r repository, incremental bool) error {
	if incremental {
		return os.Remove(r.path(sentFile))
	}
	if err := errors.Join(os.RemoveAll(string(r)), os.MkdirAll(string(r), 0o700)); err != nil {
		return err
	}
	_, err := n.restic.run(ctx, key, string(r), "", "init", "--repository-version=2")
	return err
}

func (n *node) copy(ctx context.Context, key string, r repository, volume string) (snapshot string, err error) {
	out, err := n.restic.run(ctx, key, string(r), filepath.Join(n.dir, volume), "backup", "--json", top)
	if err != nil {
		return "", err
	}
	for line := range bytes.Lines(out) {
		var summary struct {
			ID string `json:"snapshot_id"`
		}
		if json.Unmarshal(line, &summary) == nil && summary.ID != "" {
			return summary.ID, os.WriteFile(r.path(takenFile), []byte(summary.ID), 0o600)
		}
	}
	return "", fmt.Errorf("restic has named no snapshot: %.200q", out)
}

// handOver writes the repository as a tar.gz file, and removes its data. The next snapshot only needs the index and the cache.
func (r repository) handOver(w io.Writer, snapshot string) error {
	if err := os.Remove(r.path(takenFile)); err != nil { // a second try would lack the data
		return err
	}
	packed, _ := gzip.NewWriterLevel(w, gzip.NoCompression) // the level is valid, and restic has compressed the data
	files := tar.NewWriter(packed)
	data := r.path("repo/data")
	if err := errors.Join(files.AddFS(os.DirFS(r.path("repo"))), files.Close(), os.RemoveAll(data), os.Mkdir(data, 0o700)); err != nil {
		return err
	}
	return errors.Join(packed.Close(), os.WriteFile(r.path(sentFile), []byte(snapshot), 0o600))
}

// HasFiles reports whether a folder exists and is not empty.
func HasFiles(folder string) (bool, error) {
	f, err := os.Open(folder)
	if err == nil {
		defer f.Close()
		_, err = f.Readdirnames(1)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
