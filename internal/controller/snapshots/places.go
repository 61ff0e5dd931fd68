package snapshots

import (
	"context"
	"io"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/snapshot"
)

// Place is where snapshots of etcd are stored. This place outlives the machine.
type Place interface {
	// Add stores the snapshot that r contains and that was started at the given time. It stores all of it or nothing.
	Add(ctx context.Context, begun time.Time, revision int64, r io.Reader) (snapshot.Info, error)
}

// KeyedBucket returns the places in a folder of a bucket. key reads api.SecretBackupBucket, and seal the key that encrypts
// the snapshots.
type KeyedBucket func(folder string, key, seal func(context.Context) (string, error)) (backup.Place, Place)

// Places are where a controller can store snapshots and backups. See controller.Config.
type Places struct {
	*store.Store
	Snapshots Place
	Backups   func(api.BackupSpec) backup.Place
	Bucket    KeyedBucket
}

// Of returns where a deployment stores backups and snapshots. Each is nil for nowhere.
func (p Places) Of(d *api.Deployment) (backup.Place, Place) {
	switch {
	case d != nil && p.Bucket != nil && d.Backups.Folder != "":
		return p.Bucket(d.Backups.Folder, func(ctx context.Context) (string, error) { return p.Secret(ctx, api.SecretBackupBucket) }, p.backupKey)
	case d != nil && p.Backups != nil:
		return p.Backups(d.Backups), p.Snapshots
	}
	return nil, p.Snapshots
}

// backupKey returns the stack's key for backups. The first call creates it.
func (p Places) backupKey(ctx context.Context) (string, error) {
	if err := p.CreateSecret(ctx, api.SecretBackupKey); err != nil {
		return "", err
	}
	return p.Secret(ctx, api.SecretBackupKey)
}

// ForBackups returns where the stack stores backups, or nil for nowhere.
func (p Places) ForBackups(d *api.Deployment) backup.Place {
	place, _ := p.Of(d)
	return place
}
