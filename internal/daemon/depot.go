package daemon

import (
	"context"
	"fmt"

	"devctl/api"
	"devctl/internal/api/mainlink"
	"devctl/internal/backup"
	"devctl/internal/base/wake"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/controller"
	"devctl/internal/controller/mainfiles"
	"devctl/internal/controller/snapshots"
	"devctl/internal/image/bundlestore"
)

// openDepot returns the images on this node and on the other main nodes.
func openDepot(get getter) (bundlestore.Depot, error) {
	mains, err := parseMains(get(keyMains))
	if err != nil {
		return bundlestore.Depot{}, err
	}
	bootstrap, err := clientTLS(api.PKIDir, "bootstrap")
	if err != nil {
		return bundlestore.Depot{}, err
	}
	d := bundlestore.Depot{Own: api.DepotDir, Transport: mainlink.Transport(bootstrap)}
	for _, main := range mains {
		if main.Name != get(keyNode) {
			d.Peers = append(d.Peers, mainlink.URL(main.Address, mainlink.Images))
		}
	}
	return d, nil
}

// equipWithDepot lets a controller use its own disk, and the bucket for backups if the deployment names one.
func equipWithDepot(config *controller.Config) error {
	bootstrap, err := clientTLS(api.PKIDir, "bootstrap")
	if err != nil {
		return err
	}
	config.Disk = &mainfiles.Disk{
		Images:    api.DepotDir,
		Backups:   backup.Dir(api.NodeBackupsDir(config.Identity.Stack)),
		Snapshots: &mainfiles.Snapshots{Dir: api.SnapshotsDir},
		Damaged:   wake.New(),
		Transport: mainlink.Transport(bootstrap),
	}
	config.Snapshots = config.Disk.Snapshots
	config.Bucket = anyBucket
	return nil
}

// anyBucket is a snapshots.KeyedBucket in the store that the deployment names.
func anyBucket(spec api.BackupSpec, read snapshots.Secrets, seal snapshots.Seal) (backup.Place, snapshots.Place) {
	key := func(ctx context.Context) (id, secret string, err error) {
		if id, err = read(ctx, api.SecretStoreAccessKey); err == nil {
			secret, err = read(ctx, api.SecretStoreSecretKey)
		}
		if err != nil {
			return "", "", fmt.Errorf("read the access key for the bucket of backups: %w", err)
		}
		return id, secret, nil
	}
	return s3store.Places(s3store.At(spec.Store, key), spec.Folder, seal)
}
