// Package diskuse measures how much of a disk the files in folders take.
package diskuse

import (
	"context"
	"io/fs"
	"path/filepath"
	"syscall"
)

// On returns how many bytes of a file system the files in the folders take. It skips what it cannot read.
func On(ctx context.Context, device uint64, folders []string) (bytes int64) {
	linked := map[uint64]bool{} // the inodes with several names
	count := func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return ctx.Err()
		}
		info, err := entry.Info()
		if err != nil {
			return ctx.Err()
		}
		switch file := info.Sys().(*syscall.Stat_t); {
		case uint64(file.Dev) != device && entry.IsDir():
			return fs.SkipDir
		case uint64(file.Dev) == device && !linked[file.Ino]:
			bytes += file.Blocks * 512
			if file.Nlink > 1 && !entry.IsDir() {
				linked[file.Ino] = true
			}
		}
		return ctx.Err()
	}
	for _, folder := range folders {
		_ = filepath.WalkDir(folder+"/", count) // it only fails when ctx ends; the slash follows a link
	}
	return bytes
}

// Space returns the size of the file system with a folder, and how much of it is free. Neither counts what only root may
// use. Both are 0 if the folder does not exist.
func Space(folder string) (size, free int64) {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(folder, &disk); err != nil {
		return 0, 0
	}
	used := int64(disk.Blocks-disk.Bfree) * int64(disk.Bsize)
	free = int64(disk.Bavail) * int64(disk.Bsize)
	return used + free, free
}

// FileSystem returns the number of the device that has a folder.
func FileSystem(folder string) (device uint64, exists bool) {
	var stat syscall.Stat_t
	err := syscall.Stat(folder, &stat)
	return uint64(stat.Dev), err == nil
}
