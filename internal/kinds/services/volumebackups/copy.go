package volumebackups

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// volumeCopy brings one volume into its repository.
type volumeCopy struct {
	*node
	taken
	name, key string
	repo      repository

	// since is set if the snapshot has the volume as it was at any later time, as long as no entry has changed since.
	since time.Time
	final *reading // the one for the pause, once it has started
}

// The files that restic reads its patterns from, in a repository's folder.
const (
	changedFile = "changed"
	gateFile    = "gate"
)

const (
	// maxRounds limits how often a volume is read while its services run.
	maxRounds = 3
	// fewBytes are not worth another round.
	fewBytes = 16 << 20
	// timeMargin is how far the time of a file can be behind its last write. Some file systems only store seconds.
	timeMargin = 2 * time.Second
)

func (c *volumeCopy) findChanges(since time.Time) (changes, error) {
	return findChanges(filepath.Join(c.dir, c.name, top), since)
}

// readLive reads the volume while its services run. It repeats that while it leaves much less for the pause.
func (c *volumeCopy) readLive(ctx context.Context) error {
	before := int64(math.MaxInt64)
	for range maxRounds {
		left, err := c.readOnce(ctx)
		if err != nil || left <= fewBytes || left > before/2 {
			return err
		}
		before = left
	}
	return nil
}

// readOnce takes a snapshot that later ones can build on. It returns the size of the files that these must read again.
//
// restic skips a file whose times are as in the parent snapshot. But a write to mapped memory only sets them if it is
// the first after a flush. So a parent must only have the files that have not changed since before a flush.
func (c *volumeCopy) readOnce(ctx context.Context) (left int64, err error) {
	since := time.Now().Add(-timeMargin)
	if err := c.flush(ctx); err != nil {
		return 0, err
	}

	c.Snapshot, err = c.start(ctx, "--tag=live", "--group-by=tags").wait() // its parent is also a live one
	switch {
	case err == nil:
		c.since = since
	case errors.Is(err, errUnread): // a file may have been deleted meanwhile
		c.since = time.Time{}
	default:
		return 0, err
	}

	changed, err := c.findChanges(since)
	if err != nil || len(changed.files) == 0 {
		return 0, err
	}
	c.since = time.Time{}
	patterns, exact := changed.patterns()
	if !exact { // unchanged files leave the snapshot too, which is worth another round
		changed.size += fewBytes + 1
	}
	if err := os.WriteFile(c.repo.path(changedFile), patterns, 0o600); err != nil {
		return 0, fmt.Errorf("list the changed files: %w", err)
	}
	_, err = c.restic.run(ctx, c.key, string(c.repo), "", "rewrite", "--forget", "--exclude-file=/work/"+changedFile, c.Snapshot)
	return changed.size, err
}

// isCurrent reports whether the snapshot has the volume as it is now.
func (c *volumeCopy) isCurrent() (bool, error) {
	if c.since.IsZero() {
		return false, nil
	}
	changed, err := c.findChanges(c.since)
	return err == nil && !changed.found(), err
}

// prepare starts the final reading, and holds it before it looks at the volume. restic needs about a second to start
// and to derive its key. It then reads its patterns, which come from a pipe.
func (c *volumeCopy) prepare(ctx context.Context) error {
	gate := c.repo.path(gateFile)
	if err := unix.Mkfifo(gate, 0o600); err != nil {
		return fmt.Errorf("create a pipe for restic: %w", err)
	}
	defer os.Remove(gate) // after a failure, the whole repository is deleted

	c.final = c.start(ctx, "--exclude-file=/work/"+gateFile)
	for {
		pipe, err := os.OpenFile(gate, os.O_WRONLY|unix.O_NONBLOCK, 0)
		if err == nil {
			c.final.gate = pipe
			return nil
		}
		if !errors.Is(err, unix.ENXIO) { // that means that it has no reader yet
			return fmt.Errorf("open the pipe for restic: %w", err)
		}

		select {
		case <-c.final.ended:
			return errors.Join(errors.New("restic has ended before the pause"), c.final.err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// reading is a restic that takes a snapshot.
type reading struct {
	gate io.Closer // lets a prepared one continue

	saved    chan struct{} // is closed when it no longer reads the volume
	snapshot string

	ended chan struct{}
	err   error
}

func (c *volumeCopy) start(ctx context.Context, flags ...string) *reading {
	r := &reading{saved: make(chan struct{}), ended: make(chan struct{})}
	args := append([]string{"backup", "--json", "--no-scan", top}, flags...)
	output, w := io.Pipe()

	go func() {
		defer close(r.ended)
		defer w.Close()
		r.err = c.restic.runTo(ctx, w, c.key, string(c.repo), filepath.Join(c.dir, c.name), args...)
	}()
	go func() {
		r.snapshot = findSnapshot(output)
		close(r.saved)
		_, _ = io.Copy(io.Discard, output) // a pipe in memory does not fail
	}()
	return r
}

// findSnapshot reads restic's output up to its summary. It returns "" if there is none.
func findSnapshot(output io.Reader) string {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		var summary struct {
			ID string `json:"snapshot_id"`
		}
		if json.Unmarshal(lines.Bytes(), &summary) == nil && summary.ID != "" {
			return summary.ID
		}
	}
	return ""
}

// release lets a prepared reading continue. It can be repeated.
func (r *reading) release() {
	if r.gate != nil {
		_ = r.gate.Close() // nothing was written
	}
}

// wait returns the snapshot when restic has ended. With errUnread, there is one too.
func (r *reading) wait() (snapshot string, err error) {
	<-r.saved
	<-r.ended
	if r.snapshot == "" && (r.err == nil || errors.Is(r.err, errUnread)) {
		return "", fmt.Errorf("restic has named no snapshot: %v", r.err)
	}
	return r.snapshot, r.err
}
