// Package reserve keeps space for etcd on a disk that services can fill. It needs no quotas and no second file system.
//
// etcd allocates its log ahead by itself. Keep does the same for its database, so a full disk does not stop etcd until
// it needs a new file. It then restarts, and Release gives it a part of a spare file. Space that was freed any earlier
// would only go to the service that has filled the disk.
package reserve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"devctl/internal/base/backoff"
)

// Files in etcd's data directory.
const (
	databaseFile = "member/snap/db"
	spareFile    = "reserve"
)

const (
	growth   = 32 << 20 // how much the database can grow on a full disk
	part     = 80 << 20 // enough for a new file of etcd's log, and for its container
	parts    = 4
	interval = 30 * time.Second
)

// Keep reserves space in etcd's data directory until ctx ends, and returns the cause.
func Keep(ctx context.Context, dir string, log *slog.Logger) error {
	for failing := false; ; {
		err := errors.Join(extendDatabase(dir), fillSpare(dir))
		if err != nil && !failing {
			log.Warn("cannot reserve disk space for etcd, retrying", "error", err)
		}
		failing = err != nil
		if backoff.Sleep(ctx, interval) != nil {
			return context.Cause(ctx)
		}
	}
}

// extendDatabase allocates the holes of the database, and space after its end. Its content and its size stay.
func extendDatabase(dir string) error {
	file, err := os.OpenFile(filepath.Join(dir, databaseFile), os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) { // etcd has not started yet
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	return allocate(file, info.Size()+growth)
}

// fillSpare adds the missing parts to the spare file, as long as this leaves the disk room for two more.
func fillSpare(dir string) error {
	file, err := os.OpenFile(filepath.Join(dir, spareFile), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	free, err := freeSpace(dir)
	if err != nil {
		return err
	}
	size := min(parts, (info.Size()+free)/part-2) * part
	if size <= info.Size() {
		return nil
	}
	if err := allocate(file, size); err != nil {
		return err
	}
	return file.Truncate(size)
}

// Release frees one part of the spare file if the disk is too full for etcd to start.
func Release(dir string, log *slog.Logger) error {
	spare := filepath.Join(dir, spareFile)
	info, err := os.Stat(spare)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if free, err := freeSpace(dir); err != nil || free >= part {
		return err
	}
	left := max(0, info.Size()-part)
	log.Warn("the disk is full, giving etcd reserved space", "bytesLeft", left)
	return os.Truncate(spare, left)
}

func freeSpace(dir string) (int64, error) {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err != nil {
		return 0, fmt.Errorf("measure the free space in %s: %w", dir, err)
	}
	return int64(disk.Bavail) * int64(disk.Bsize), nil
}
