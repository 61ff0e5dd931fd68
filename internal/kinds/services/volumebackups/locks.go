package volumebackups

import (
	"context"
	"os"
	"path/filepath"
	"slices"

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
