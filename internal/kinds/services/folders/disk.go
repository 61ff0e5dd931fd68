package folders

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/kinds/services/volumebackups"
)

const (
	// top is the folder that containers see. Syncthing shares the one around it, so that top has the same owner everywhere.
	top = "_data"
	// filledMark exists if top had files when the copy last ran.
	filledMark = api.FolderState + "/filled"
	// conflictInfix is in the names that Syncthing gives to the losing versions of files.
	conflictInfix = ".sync-conflict-"
)

// longAgo is the time of a new copy's top folder. Of two versions, Syncthing keeps the newer one, with its owner and mode.
var longAgo = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// disk is the folder of a copy in api.VolumesDir.
type disk string

func (d disk) path(name string) string { return filepath.Join(string(d), name) }

func (d disk) has(name string) bool {
	_, err := os.Lstat(d.path(name))
	return err == nil
}

// prepare makes the copy safe to start. If its files have vanished, it starts again as a new copy. With its old index, Syncthing would
// delete them on all other nodes.
func (d disk) prepare() (renewed bool, err error) {
	filled, err := volumebackups.HasFiles(d.path(top))
	if err != nil {
		return false, err
	}
	vanished := !d.has(top) || !filled && d.has(filledMark)
	if vanished {
		renewed = d.has(api.FolderState)
		// The mark goes last, so that an interruption leads here again.
		entries, _ := os.ReadDir(d.path(api.FolderState)) // a new disk has none
		for _, e := range entries {
			if name := filepath.Join(api.FolderState, e.Name()); name != filledMark {
				if err := os.RemoveAll(d.path(name)); err != nil {
					return false, err
				}
			}
		}
		if err := os.RemoveAll(d.path(parcelsDir)); err != nil {
			return false, err
		}
		if err := errors.Join(os.MkdirAll(d.path(top), 0o755), os.Chtimes(d.path(top), longAgo, longAgo), os.RemoveAll(d.path(filledMark))); err != nil {
			return false, err
		}
	}
	return renewed, os.MkdirAll(d.path(api.FolderState), 0o700)
}

// noteFilled keeps filledMark up to date. It fails if the top folder is gone.
func (d disk) noteFilled() error {
	filled, err := volumebackups.HasFiles(d.path(top))
	switch {
	case err != nil:
		return err
	case !d.has(top):
		return errors.New("the folder with the files is gone")
	case filled == d.has(filledMark):
		return nil
	case filled:
		return atomicfile.Write(d.path(filledMark), nil, 0o600)
	}
	return os.Remove(d.path(filledMark))
}

// complete marks the copy as complete. A new owner of its top folder then counts for more than that of any new copy.
func (d disk) complete() error {
	now := time.Now()
	if err := os.Chtimes(d.path(top), now, now); err != nil {
		return err
	}
	return atomicfile.Write(d.path(api.FolderMark), nil, 0o600)
}

// conflicts returns the number of conflicts, and the path of the first one.
func (d disk) conflicts() (n int, first string) {
	_ = filepath.WalkDir(d.path(top), func(path string, e fs.DirEntry, err error) error { // Syncthing reports what it cannot read
		if err == nil && strings.Contains(e.Name(), conflictInfix) && !strings.HasPrefix(e.Name(), ".syncthing.") {
			if n++; n == 1 {
				first = strings.TrimPrefix(path, d.path(top)+"/")
			}
		}
		return nil
	})
	return n, first
}
