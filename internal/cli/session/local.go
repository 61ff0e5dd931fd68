package session

import (
	"context"
	"io"

	"devctl/internal/backup"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/etcd/snapshot"
)

// LocalBackups are the backups in Docker volumes.
type LocalBackups struct{}

func (LocalBackups) List(ctx context.Context, stack string) ([]backup.Info, error) {
	return localcloud.Backups(ctx, stack)
}

func (LocalBackups) Remove(ctx context.Context, stack string) error {
	return localcloud.RemoveBackups(ctx, stack)
}

func (LocalBackups) Where(stack string) string {
	return "the Docker volume " + localcloud.BackupVolume(stack)
}

type LocalSnapshots struct{}

func (LocalSnapshots) List(ctx context.Context, stack string) ([]snapshot.Info, error) {
	return localcloud.Snapshots(ctx, stack)
}

func (LocalSnapshots) Read(ctx context.Context, stack, name string, use func(io.Reader) error) error {
	return localcloud.ReadSnapshot(ctx, stack, name, use)
}

func (LocalSnapshots) Latest(ctx context.Context, stack string) (*snapshot.Latest, error) {
	return localcloud.LatestKeys(ctx, stack)
}

func (LocalSnapshots) MainNodes(ctx context.Context, stack string) ([]string, int, error) {
	return localcloud.MainNodes(ctx, stack)
}

func (LocalSnapshots) RemoveMainNodes(ctx context.Context, stack string) error {
	return localcloud.RemoveMainNodes(ctx, stack)
}
