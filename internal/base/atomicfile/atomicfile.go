// Package atomicfile replaces files atomically. A reader sees the old content or the new one and never a mix, even
// after a power loss.
package atomicfile

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Owner is the owner of a file.
type Owner struct{ UID, GID int }

// Write replaces the file at path with data. The permission bits of mode apply from the start, whatever the umask is.
// So other users can never read a secret in between. The folder must exist.
func Write(path string, data []byte, mode fs.FileMode) error {
	return write(path, filepath.Dir(path), with(data), mode, nil, os.Rename)
}

// Fill is like Write for content that fill writes. If fill fails, Fill returns its error unchanged, and the old file stays.
func Fill(path string, mode fs.FileMode, fill func(*os.File) error) (failed error) {
	err := write(path, filepath.Dir(path), func(f *os.File) error {
		failed = fill(f)
		return failed
	}, mode, nil, os.Rename)
	return cmp.Or(failed, err)
}

func with(data []byte) func(*os.File) error {
	return func(f *os.File) error {
		_, err := f.Write(data)
		return err
	}
}

// Create is like Write, but fails with fs.ErrExist if the file exists. If two processes create it at once, one of them
// succeeds. A killed process leaves its incomplete file in the folder aside, which must be on the same disk.
func Create(path, aside string, data []byte, mode fs.FileMode) error {
	return write(path, aside, with(data), mode, nil, func(from, to string) error {
		if err := os.Link(from, to); err != nil {
			return err
		}
		return os.Remove(from)
	})
}

// WriteOwned is like Write, for a file with another owner.
func WriteOwned(path string, data []byte, mode fs.FileMode, owner Owner) error {
	return write(path, filepath.Dir(path), with(data), mode, &owner, os.Rename)
}

// write writes the complete file in the folder aside. Then put moves it to its place.
func write(path, aside string, fill func(*os.File) error, mode fs.FileMode, owner *Owner, put func(from, to string) error) (err error) {
	f, err := os.CreateTemp(aside, "."+filepath.Base(path)+".*") // 0600 until it is complete
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	defer func() {
		if err != nil {
			err = fmt.Errorf("write %s: %w", path, err)
			_ = f.Close()
			_ = os.Remove(f.Name())
		}
	}()
	if err = fill(f); err != nil {
		return err
	}
	if owner != nil {
		if err = f.Chown(owner.UID, owner.GID); err != nil {
			return err
		}
	}
	if err = f.Chmod(mode.Perm()); err != nil {
		return err
	}
	if err = f.Sync(); err != nil {
		return err
	}
	if err = f.Close(); err != nil {
		return err
	}
	if err = put(f.Name(), path); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes a rename in dir survive a power loss.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer func() { _ = d.Close() }()
	return d.Sync()
}
