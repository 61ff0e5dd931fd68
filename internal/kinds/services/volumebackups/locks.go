package volumebackups

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"devctl/internal/backup"
	"devctl/internal/base/filelock"
)

// The prefixes of a volume's files in units.PausesDir. No volume's name starts with a dot.
const (
	pauseLock = ""
	// dumpLock keeps a second backup's command from overwriting a dump while it is copied.
	dumpLock = ".dump-"
)

// lock waits for one of the locks of each volume. Groups of volumes are sorted, so two jobs never wait for each other.
// The caller also calls unlock after an error.
func (n *node) lock(ctx context.Context, prefix string, volumes []backup.Volume) (unlock func(), err error) {
	var held []func()
	unlock = func() {
		for _, release := range slices.Backward(held) {
			release()
		}
	}
	if err := os.MkdirAll(n.locks, 0o755); err != nil {
		return unlock, err
	}

	for _, v := range volumes {
		file, err := os.OpenFile(filepath.Join(n.locks, prefix+v.Name), os.O_CREATE|os.O_RDONLY, 0o600)
		if err != nil {
			return unlock, err
		}
		release, err := filelock.Take(ctx, file, "volume "+v.Name, nil)
		if err != nil {
			return unlock, err
		}
		held = append(held, release)
	}
	return unlock, nil
}

// checkUnchanged fails if something has written to a volume since a time. That finds the writers that no pause reaches.
func (n *node) checkUnchanged(volume string, since time.Time) error {
	folder := filepath.Join(n.dir, volume, top)
	return filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
		var stat unix.Stat_t
		if err == nil {
			err = unix.Lstat(path, &stat)
		}
		if err != nil {
			return fmt.Errorf("look for changes in volume %s: %w", volume, err)
		}

		changed := time.Unix(stat.Ctim.Unix())
		if changed.Before(since) || changed.After(time.Now()) { // the latter is from a clock that was wrong
			return nil
		}
		name, _ := filepath.Rel(folder, path) // path is in the folder
		return fmt.Errorf("%.200q in volume %s has changed during the copy, perhaps by `devctl run` or `devctl exec`", name, volume)
	})
}
