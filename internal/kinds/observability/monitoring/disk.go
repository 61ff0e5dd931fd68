package monitoring

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"devctl/internal/etcd/owndisk"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// alertmanagerDisk has room for the silences, and for the list of what was sent.
const alertmanagerDisk = 16 << 20

// provideDisk gives a program its own file system, so that it still works when services have filled the node's disk.
func provideDisk(ctx context.Context, c kind.Call) error {
	size, err := strconv.ParseInt(c.Args[1], 10, 64)
	if err != nil {
		return fmt.Errorf("read the size: %w", err)
	}

	dir := units.Data(c.Args[0])
	if err := owndisk.Provide(ctx, dir, size, c.Log); err != nil {
		return fmt.Errorf("reserve space in %s, so a full disk can stop the alarms: %w", dir, err)
	}
	if err := os.Chown(dir, uid, uid); err != nil {
		return err
	}

	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err != nil || disk.Bavail*uint64(disk.Bsize) > 1<<20 {
		return err
	}
	c.Log.Warn("the disk is full, deleting the samples of the last hours", "folder", dir)
	return errors.Join(os.RemoveAll(filepath.Join(dir, "wal")), os.RemoveAll(filepath.Join(dir, "chunks_head")))
}
