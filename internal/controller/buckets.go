package controller

import (
	"context"
	"fmt"
	"maps"
	"sync"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/etcd/snapshot"
)

// KeyedBucket returns the places in a folder of a bucket. key reads api.SecretBackupBucket, and seal the key that encrypts
// the snapshots.
type KeyedBucket func(folder string, key, seal func(context.Context) (string, error)) (backup.Place, Snapshots)

// places returns where a deployment stores backups and snapshots. Each is nil for nowhere.
func (c *controller) places(d *api.Deployment) (backup.Place, Snapshots) {
	switch {
	case d != nil && c.bucket != nil && d.Backups.Folder != "":
		return c.bucket(d.Backups.Folder, func(ctx context.Context) (string, error) { return c.secret(ctx, api.SecretBackupBucket) }, c.backupKey)
	case d != nil && c.backups != nil:
		return c.backups(d.Backups), c.snapshots
	}
	return nil, c.snapshots
}

// backupKey returns the stack's key for backups. The first call creates it.
func (c *controller) backupKey(ctx context.Context) (string, error) {
	if err := c.createSecret(ctx, api.SecretBackupKey); err != nil {
		return "", err
	}
	return c.secret(ctx, api.SecretBackupKey)
}

// remoteSnapshots is a place for snapshots behind a network.
type remoteSnapshots interface {
	PutLatest(context.Context, snapshot.Latest) error
}

// outbox takes the latest keys from the leader's passes to a remote place. A pass must not wait for a bucket.
type outbox struct {
	mu   sync.Mutex
	keys *snapshot.Latest

	sent *snapshot.Latest // only send uses it
}

// SetLatest implements restorable.
func (o *outbox) SetLatest(keys snapshot.Latest) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.keys = &keys
	return nil
}

// send uploads the keys if they have changed.
func (o *outbox) send(ctx context.Context, to Snapshots) error {
	o.mu.Lock()
	keys := o.keys
	o.mu.Unlock()
	remote, is := to.(remoteSnapshots)
	if !is || keys == nil || o.sent != nil && maps.Equal(o.sent.Values, keys.Values) {
		return nil
	}
	o.sent = nil // a request that fails may still arrive
	if err := remote.PutLatest(ctx, *keys); err != nil {
		return fmt.Errorf("store the latest keys next to the snapshots: %w", err)
	}
	o.sent = keys
	return nil
}
