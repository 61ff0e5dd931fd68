package volumebackups

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"devctl/internal/backup"
	"devctl/internal/base/backoff"
)

// repository is a folder with restic's repository and cache.
type repository string

// A repository has at most one of these files, with the ID of its last snapshot. Without sentFile, the next backup is a full one.
const (
	takenFile = "taken"
	sentFile  = "sent"
)

// The work folders with the repositories of a volume. See Job.Saved.
const (
	savedRepository  = "saved"
	storedRepository = "stored"
)

func (n *node) repository(job Job, volume string) repository {
	if job.Saved {
		return repository(n.work(volume, savedRepository))
	}
	return repository(n.work(volume, storedRepository))
}

func (r repository) path(name string) string { return filepath.Join(string(r), name) }

func (r repository) is(file, snapshot string) bool {
	text, err := os.ReadFile(r.path(file))
	return err == nil && snapshot != "" && string(text) == snapshot
}

// snapshot copies the volumes that have files into their repositories, all as of one moment.
func (n *node) snapshot(ctx context.Context, job Job) (out map[string]taken, err error) {
	var copies []*volumeCopy
	defer func() {
		if err == nil {
			return
		}
		for _, c := range copies {
			err = errors.Join(err, os.RemoveAll(string(c.repo)))
		}
	}()

	for _, v := range job.Volumes {
		filled, err := HasFiles(filepath.Join(n.dir, v.Name, top))
		if err != nil {
			return nil, err
		}
		if !filled {
			continue
		}

		c := &volumeCopy{node: n, name: v.Name, key: job.Key, repo: n.repository(job, v.Name)}
		c.KeyID = backup.KeyID(job.Key)
		c.Incremental = v.KeyID == c.KeyID && c.repo.is(sentFile, v.Snapshot)
		copies = append(copies, c)
		if err := n.begin(ctx, job.Key, c.repo, c.Incremental); err != nil {
			return nil, err
		}
	}
	if len(copies) == 0 {
		return nil, nil
	}

	if err := n.copyAll(ctx, job, copies); err != nil {
		return nil, err
	}

	out = map[string]taken{}
	for _, c := range copies {
		if err := os.WriteFile(c.repo.path(takenFile), []byte(c.Snapshot), 0o600); err != nil {
			return nil, fmt.Errorf("note the snapshot of volume %s: %w", c.name, err)
		}
		out[c.name] = c.taken
	}
	return out, nil
}

// copyAll reads volumes while their services run. It only pauses these if something has changed meanwhile.
func (n *node) copyAll(ctx context.Context, job Job, copies []*volumeCopy) error {
	if job.onlyDumps() { // more than one reading would only add more versions of their busy files
		if err := n.flush(ctx); err != nil {
			return err
		}
		return n.copyChanges(ctx, job, copies, nil)
	}

	for _, c := range copies {
		if err := c.readLive(ctx); err != nil {
			return err
		}
	}

	var outdated []*volumeCopy
	for _, c := range copies {
		current, err := c.isCurrent()
		if err != nil {
			return err
		}
		if !current {
			outdated = append(outdated, c)
		}
	}
	if len(outdated) == 0 {
		return nil
	}
	return n.copyChanges(ctx, job, copies, outdated[:min(len(outdated), maxPrepared)])
}

// maxPrepared limits how many restics run at once. Each needs about 100 MB.
const maxPrepared = 3

// copyChanges pauses the users, and completes the copies. It prepares some of them first.
func (n *node) copyChanges(ctx context.Context, job Job, copies, prepared []*volumeCopy) error {
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		for _, c := range copies {
			if c.final != nil {
				c.final.release()
				<-c.final.ended
			}
		}
	}()

	for _, c := range prepared {
		if err := c.prepare(ctx); err != nil {
			return err
		}
	}
	if err := n.pauseFor(ctx, job, func() error { return readPaused(ctx, job, copies) }); err != nil {
		return err
	}

	for _, c := range copies {
		if c.final == nil {
			continue
		}
		var err error
		if c.Snapshot, err = c.final.wait(); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) pauseFor(ctx context.Context, job Job, do func() error) error {
	unlock, err := n.lock(ctx, pauseLock, job.Volumes)
	defer unlock()
	if err != nil {
		return err
	}
	return n.services.paused(ctx, filepath.Join(n.locks, pauseLock+job.Volumes[0].Name), job.Users, do)
}

// clockTick is how far the clock for the times of files can be behind.
const clockTick = 10 * time.Millisecond

// readPaused reads what has changed since the live readings. The restics exit after the pause.
func readPaused(ctx context.Context, job Job, copies []*volumeCopy) error {
	begun := time.Now()
	if err := backoff.Sleep(ctx, clockTick); err != nil {
		return err
	}

	for _, c := range copies {
		if c.final == nil {
			current, err := c.isCurrent()
			if err != nil {
				return err
			}
			if current {
				continue
			}
			c.final = c.start(ctx)
		}
		c.final.release()
		<-c.final.saved
	}

	if slices.ContainsFunc(job.Users, user.hasCommand) { // that service still writes
		return nil
	}
	for _, c := range copies {
		if err := c.checkUnchanged(c.name, begun); err != nil {
			return err
		}
	}
	return nil
}

// checkUnchanged fails if something has written to a volume since a time. That finds the writers that no pause reaches.
func (n *node) checkUnchanged(volume string, since time.Time) error {
	changed, err := findChanges(filepath.Join(n.dir, volume, top), since)
	if err != nil || !changed.found() {
		return err
	}
	const text = "%.200q in volume %s has changed during the copy, perhaps by `devctl run` or `devctl exec`"
	return fmt.Errorf(text, changed.last, volume)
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
