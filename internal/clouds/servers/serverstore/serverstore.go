// Package serverstore lets commands read the backups and etcd snapshots of a stack on existing servers: from any store
// with the protocol of S3, or from the servers' disks.
package serverstore

import (
	"context"
	"fmt"
	"os"

	"devctl/api"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/servers/shell"
	"devctl/stacks"
)

// Open is a driver.Stored.
func Open(ctx context.Context, spec *stacks.Spec) (driver.BucketBackups, driver.BucketSnapshots, error) {
	if wanted := spec.BackupSchedule(); wanted.Folder != "" {
		return OpenBucket(ctx, wanted.Store, wanted.Folder)
	}
	var backups, kept []folder
	for _, main := range spec.Mains() {
		run := skipWhileAway(shell.Host{Target: spec.Servers[main.Name].SSH}.Run)
		backups = append(backups, folder{server: main.Name, path: api.NodeBackupsDir(spec.Stack), run: run})
		kept = append(kept, folder{server: main.Name, path: api.SnapshotsDir, run: run})
	}
	return mirrorOf(backups...), snapshots(kept), nil
}

// BackupPlace implements driver.Driver.BackupPlace.
func BackupPlace(stack string) string { return api.NodeBackupsDir(stack) + " on the servers" }

// SnapshotPlace implements driver.Driver.SnapshotPlace.
func SnapshotPlace(string) string { return api.SnapshotsDir + " on a server" }

// OpenBucket opens s3://bucket/folder in a store.
func OpenBucket(ctx context.Context, store api.ObjectStore,
	folder string) (driver.BucketBackups, driver.BucketSnapshots, error) {
	id, secret, err := findKey(ctx)
	key := func(context.Context) (string, string, error) { return id, secret, nil }
	backups, snapshots := s3store.Places(s3store.At(store, key), folder, nil)
	return backups, snapshots, err
}

const imported = stacks.SecretNamespace + ":"

var storeKey = driver.Key{
	Service: "the bucket for backups",
	ID:      driver.Credential{Config: imported + api.SecretStoreAccessKey, Env: "DEVCTL_BACKUP_ACCESS_KEY"},
	Secret:  driver.Credential{Config: imported + api.SecretStoreSecretKey, Env: "DEVCTL_BACKUP_SECRET_KEY"},
}

// findKey prefers the environment, which needs no project, and can open the bucket of another stack.
func findKey(ctx context.Context) (id, secret string, err error) {
	if id, secret = os.Getenv(storeKey.ID.Env), os.Getenv(storeKey.Secret.Env); id != "" && secret != "" {
		return id, secret, nil
	}
	if id, secret, err = driver.SessionOf(ctx).Keys(ctx, storeKey); err != nil {
		return "", "", fmt.Errorf("%w; for reading, you can also set %s and %s", err, storeKey.ID.Env, storeKey.Secret.Env)
	}
	return id, secret, nil
}
