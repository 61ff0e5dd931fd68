package disks

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"devctl/internal/base/diskuse"
)

// A reserve has two files. The agent deletes the first one. Only a user deletes the last one, because a service that
// keeps writing would take its space too.
const (
	reserveDir = ".reserve" // no volume's name starts with a dot
	firstHalf  = "first"
	lastHalf   = "last"
)

// Reserve is space on a disk that services cannot take.
type Reserve struct {
	dir  string
	half int64 // the size of each file
}

// ReserveIn returns the reserve of the disk with a folder.
func ReserveIn(folder string) Reserve {
	size, _ := diskuse.Space(folder)
	return Reserve{dir: filepath.Join(folder, reserveDir), half: halfOf(size)}
}

// halfOf returns the size of each file on a disk of this size. Half of a smaller reserve would start no database.
func halfOf(size int64) int64 {
	if size < 1280<<20 {
		return 0
	}
	return min(size>>20/20, 256) << 20
}

func (r Reserve) file(name string) string { return filepath.Join(r.dir, name) }

func (r Reserve) has(name string) bool {
	info, err := os.Stat(r.file(name))
	return err == nil && info.Size() > 0
}

// missing returns how many bytes the reserve lacks.
func (r Reserve) missing() (bytes int64) {
	for _, name := range []string{firstHalf, lastHalf} {
		if !r.has(name) {
			bytes += r.half
		}
	}
	return bytes
}

// Release frees the first half.
func (r Reserve) Release() error { return os.RemoveAll(r.file(firstHalf)) }

// Keep creates what is missing.
func (r Reserve) Keep() error {
	if err := os.MkdirAll(r.dir, 0o700); err != nil {
		return fmt.Errorf("create the reserve: %w", err)
	}

	unfinished := r.file("new")
	for _, name := range []string{lastHalf, firstHalf} {
		if r.has(name) {
			continue
		}
		if err := allocate(unfinished, r.half, unix.Fallocate); err != nil {
			return errors.Join(fmt.Errorf("create the reserve: %w", err), os.RemoveAll(unfinished))
		}
		if err := os.Rename(unfinished, r.file(name)); err != nil {
			return fmt.Errorf("create the reserve: %w", err)
		}
	}
	return nil
}

// allocate creates a file that takes this much of its disk.
func allocate(name string, size int64, fallocate func(fd int, mode uint32, offset, size int64) error) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}

	// ZFS reports success, and takes no space.
	var stat unix.Stat_t
	fd := int(file.Fd())
	if fallocate(fd, 0, 0, size) != nil || unix.Fstat(fd, &stat) != nil || stat.Blocks*512 < size {
		_, err = io.CopyN(file, rand.Reader, size) // a file system may compress zeros
	}
	return errors.Join(err, file.Sync(), file.Close())
}
