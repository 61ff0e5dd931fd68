package bindmounts

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"

	"devctl/api"
	"devctl/units"
)

// Unwritten reports whether a volume of this node only has files that deployments and images have brought. A volume that
// is missing or cannot be read may have others.
func Unwritten(ctx context.Context, volume string) bool {
	return findWritten(ctx, units.VolumeFolder(volume), api.Volume{Name: volume}.IsFile()) == nil
}

var errWritten = errors.New("a service has written to the volume")

// findWritten returns errWritten for the first file or link that a service has created or changed. Folders do not count,
// because podman creates them for other mounts.
func findWritten(ctx context.Context, top string, isFile bool) error {
	volume, err := os.OpenRoot(top)
	if err != nil {
		return err
	}
	defer volume.Close()

	brought, err := broughtTo(volume)
	if err != nil {
		return err
	}
	return fs.WalkDir(volume.FS(), ".", func(name string, found fs.DirEntry, err error) error {
		if err := errors.Join(err, ctx.Err()); err != nil || found.IsDir() || name == recordFile {
			return err
		}

		original, known := brought[name]
		if !known {
			if info, err := found.Info(); err == nil && isFile && info.Size() == 0 { // the unit has created it
				return nil
			}
			return errWritten
		}
		now, err := describe(volume, name)
		if err == nil && !now.like(original) {
			return errWritten
		}
		return err
	})
}

// broughtTo returns the entries that the last merge or refill has brought to a volume.
func broughtTo(volume *os.Root) (map[string]entry, error) {
	last := record{Entries: map[string]entry{}}
	switch text, err := volume.ReadFile(recordFile); {
	case err == nil:
		err := json.Unmarshal(text, &last)
		return last.Entries, err
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}

	filled, err := readFilling(volume.Name())
	if filled != nil {
		for name, file := range filled.Files {
			last.Entries[name] = file.entry
		}
	}
	return last.Entries, err
}
