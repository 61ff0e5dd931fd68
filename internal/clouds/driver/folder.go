package driver

import (
	"context"
	"io"

	"devctl/internal/backup"
	"devctl/internal/etcd/snapshot"
	"devctl/stacks"
)

// Folder opens what controllers have stored in s3://bucket/folder, with the user's credentials.
type Folder func(ctx context.Context, region, folder string) (BucketBackups, BucketSnapshots, error)

// BucketBackups are the backups in a Folder.
type BucketBackups interface {
	backup.Reader
	List(ctx context.Context) ([]backup.Info, error)
	// RetentionDays returns after how many days the bucket removes them, or 0 for never.
	RetentionDays(ctx context.Context) (int, error)
}

// Versioned is implemented by BucketBackups whose bucket can keep old versions of files.
type Versioned interface {
	// KeepsVersions reports whether deleted files stay forever.
	KeepsVersions(ctx context.Context) (bool, error)
}

// BucketSnapshots are the snapshots in a Folder. findKey returns a key for backups, if they are encrypted.
type BucketSnapshots interface {
	List(ctx context.Context) ([]snapshot.Info, error)
	Open(ctx context.Context, info snapshot.Info, findKey func(id string) (string, error)) (io.ReadCloser, error)
	// Latest is as in a Restorer.
	Latest(ctx context.Context, findKey func(id string) (string, error)) (*snapshot.Latest, error)
}

// Backups implements Driver.Backups.
func (open Folder) Backups(ctx context.Context, spec *stacks.Spec) ([]backup.Info, error) {
	if spec.BackupFolder() == "" {
		return nil, nil
	}
	region, _ := spec.Bucket()
	kept, _, err := open(ctx, region, spec.BackupFolder())
	if err != nil {
		return nil, err
	}
	return kept.List(ctx)
}

// Snapshots implements Driver.Snapshots.
func (open Folder) Snapshots(ctx context.Context, spec *stacks.Spec) ([]snapshot.Info, error) {
	if spec.SnapshotFolder() == "" {
		return nil, nil
	}
	kept, err := open.SnapshotsOf(ctx, spec)
	if err != nil {
		return nil, err
	}
	return kept.List(ctx)
}

// SnapshotsOf opens the snapshots of a stack that has a folder for them.
func (open Folder) SnapshotsOf(ctx context.Context, spec *stacks.Spec) (BucketSnapshots, error) {
	region, _ := spec.Bucket()
	_, kept, err := open(ctx, region, spec.SnapshotFolder())
	return kept, err
}

// Stored opens what the controllers of a stack have stored.
type Stored func(ctx context.Context, spec *stacks.Spec) (BucketBackups, BucketSnapshots, error)

// Backups implements Driver.Backups.
func (open Stored) Backups(ctx context.Context, spec *stacks.Spec) ([]backup.Info, error) {
	kept, _, err := open(ctx, spec)
	if err != nil {
		return nil, err
	}
	return kept.List(ctx)
}

// Snapshots implements Driver.Snapshots.
func (open Stored) Snapshots(ctx context.Context, spec *stacks.Spec) ([]snapshot.Info, error) {
	_, kept, err := open(ctx, spec)
	if err != nil {
		return nil, err
	}
	return kept.List(ctx)
}

// OpenBackups opens the backups of a stack with Stored or Folder.
func (d Driver) OpenBackups(ctx context.Context, spec *stacks.Spec) (kept BucketBackups, err error) {
	if d.Stored != nil {
		kept, _, err = d.Stored(ctx, spec)
		return kept, err
	}
	region, _ := spec.Bucket()
	kept, _, err = d.Folder(ctx, region, spec.BackupFolder())
	return kept, err
}

// OpenSnapshots opens the snapshots of a stack with Stored or Folder.
func (d Driver) OpenSnapshots(ctx context.Context, spec *stacks.Spec) (BucketSnapshots, error) {
	if d.Stored == nil {
		return d.Folder.SnapshotsOf(ctx, spec)
	}
	_, kept, err := d.Stored(ctx, spec)
	return kept, err
}
