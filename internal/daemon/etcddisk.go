package daemon

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"

	"devctl/api"
	"devctl/internal/base/atomicfile"
)

// etcdDiskUsed is on the machine's own disk. The stack's first machine may found a cluster at each boot, so it must
// never accept a second blank disk.
const etcdDiskUsed = api.EtcdDataDir + ".mounted"

// mountEtcdDisk mounts the disk with etcd's data. It waits for as long as the node's previous machine has it.
func mountEtcdDisk(ctx context.Context, get getter, log *slog.Logger) error {
	d, err := diskAt(api.EtcdDataDir, get)
	if err != nil {
		return err
	}
	_, err = os.Stat(etcdDiskUsed)
	d.unused = errors.Is(err, fs.ErrNotExist)
	return persist(ctx, log, "cannot mount the disk of etcd yet, retrying", func() error {
		if err := d.wait(ctx); err != nil {
			return err
		}
		if err := d.mount(ctx); err != nil {
			return err
		}
		return atomicfile.Write(etcdDiskUsed, nil, 0o400)
	})
}
