package volumebackups

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/kinds/backups/nodejob"
)

const (
	// abandonedAfter is how long unpacked files wait for the step that puts them in place.
	abandonedAfter = 24 * time.Hour
	// abandonedIfFull takes its place on a disk without room for any job.
	abandonedIfFull = time.Hour
	// trash is where work files wait for their deletion. No volume's name starts with a dot.
	trash = ".trash"
)

// keepTidy deletes what interrupted jobs have left, until ctx ends.
func (n *node) keepTidy(ctx context.Context) {
	for {
		age := abandonedAfter
		if nodejob.Disk(n.dir).Full() {
			age = abandonedIfFull
		}
		n.busy.Lock()
		n.dropWork(time.Now().Add(-age))
		n.busy.Unlock()

		if err := os.RemoveAll(n.work(trash, "")); err != nil {
			n.log.Warn("cannot delete old work files", "error", err)
		}
		if backoff.Sleep(ctx, time.Minute) != nil {
			return
		}
	}
}

// dropWork moves the work folders from before a time into the trash, which takes no time. It only keeps the
// repositories of the volumes that the node has.
func (n *node) dropWork(before time.Time) {
	folders, _ := filepath.Glob(n.work("[^.]*", "*")) // the pattern is valid
	for _, folder := range folders {
		_, err := os.Stat(filepath.Join(n.dir, filepath.Base(filepath.Dir(folder))))
		hasVolume := !errors.Is(err, fs.ErrNotExist)
		if hasVolume && slices.Contains([]string{savedRepository, storedRepository}, filepath.Base(folder)) {
			continue
		}
		if stat, err := os.Stat(folder); err != nil || stat.ModTime().After(before) {
			continue
		}

		if err := errors.Join(os.MkdirAll(n.work(trash, ""), 0o700), os.Rename(folder, n.work(trash, rand.Text()))); err != nil {
			n.log.Warn("cannot delete old work files", "folder", folder, "error", err)
		}
	}
}
