package daemon

import (
	"context"
	"log/slog"
	"os"

	"devctl/api"
	"devctl/internal/base/atomicfile"
)

// etcdDiskUsed is on the machine's own disk. The stack's first machine may found a cluster at each boot, so it must
// never accept a second blank disk.
const etcdDiskUsed = api.EtcdDataDir + ".mounted"

// etcdRestoring is the folder with a snapshot that is about to replace etcd's data.
const etcdRestoring = api.EtcdDataDir + ".restored"

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// mountEtcdDisk mounts the disk with etcd's data. It waits for as long as the node's previous machine has it.
func mountEtcdDisk(ctx context.Context, get getter, log *slog.Logger) error {
	d, err := diskAt(api.EtcdDataDir, get)
	if err != nil {
		return err
	}
	n, err := parseNode(get)
	if err != nil {
		return err
	}
	return persist(ctx, log, "cannot mount the disk of etcd yet, retrying", func() error {
		if err := d.wait(ctx); err != nil {
			return err
		}
		// A damaged disk can look blank. It may be the only copy, unless the stack is new or has other main nodes.
		dispensable := n.FoundEtcd || len(n.Mains) > 1 || exists(etcdRestoring)
		d.unused = dispensable && !exists(etcdDiskUsed)
		if err := d.mount(ctx); err != nil {
			return err
		}
		return atomicfile.Write(etcdDiskUsed, nil, 0o400)
	})
}
