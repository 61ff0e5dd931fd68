// Package localdriver is what commands do to a stack whose nodes run in Docker.
package localdriver

import (
	"context"
	"io"

	"devctl/images"
	"devctl/internal/backup"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/image/docker"
	"devctl/stacks"
)

// New returns the driver for local stacks.
func New() *driver.Driver {
	d := clouds.Driver(stacks.ProviderLocal)
	d.Exec, d.Restorer = localcloud.Exec, restorer{}
	d.Host = &driver.Host{
		Preflight: preflight, Artifacts: artifacts, Purge: localcloud.PurgeCache,
		ReleaseImages: docker.ReleaseImages, PruneServices: localcloud.PruneServices,
		Supervised: localcloud.Supervised, ErrNoSupervisor: localcloud.ErrNoSocket,
		Leftovers: localcloud.Leftovers, Sweep: localcloud.RemoveStack, WithData: localcloud.WorkersWithData,
		Park: localcloud.Park, Resume: localcloud.Resume, Parked: localcloud.Parked, Authority: localcloud.Authority,
		Backups: backups{}, BackupVolume: localcloud.BackupVolume, Scratch: localcloud.Scratch,
		ReadBackups: func(stack string) backup.Reader { return localcloud.BackupsOf(stack) },
	}
	d.Snapshots = func(ctx context.Context, spec *stacks.Spec) ([]snapshot.Info, error) {
		return localcloud.Snapshots(ctx, spec.Stack)
	}
	d.Backups = func(ctx context.Context, spec *stacks.Spec) ([]backup.Info, error) {
		return d.Host.Backups.List(ctx, spec.Stack)
	}
	d.SnapshotPlace = func(stack string) string { return "volume " + localcloud.SnapshotVolume(stack) }
	d.BackupPlace = func(stack string) string { return "volume " + localcloud.BackupVolume(stack) }
	return &d
}

// Among returns clouds.Driver with local as the driver for local stacks.
func Among(local *driver.Driver) func(provider string) driver.Driver {
	return func(provider string) driver.Driver {
		if provider == stacks.ProviderLocal {
			return *local
		}
		return clouds.Driver(provider)
	}
}

func preflight(ctx context.Context, spec *stacks.Spec) []error {
	return localcloud.Preflight(ctx, localcloud.PreflightArgs{Stack: spec.Stack, CIDR: spec.Network.CIDR, Nodes: spec.Size()})
}

func artifacts(ctx context.Context, set *images.Set, log func(string)) error {
	cloud, err := localcloud.Connect()
	if err != nil {
		return err
	}
	defer cloud.Close()
	return cloud.EnsureArtifacts(ctx, set, log)
}

// backups are the backups in Docker volumes.
type backups struct{}

func (backups) List(ctx context.Context, stack string) ([]backup.Info, error) {
	return localcloud.Backups(ctx, stack)
}

func (backups) Remove(ctx context.Context, stack string) error {
	return localcloud.RemoveBackups(ctx, stack)
}

func (backups) Where(stack string) string {
	return "the Docker volume " + localcloud.BackupVolume(stack)
}

type restorer struct{}

func (restorer) Read(ctx context.Context, stack, name string, use func(io.Reader) error) error {
	return localcloud.ReadSnapshot(ctx, stack, name, use)
}

func (restorer) Latest(ctx context.Context, stack string) (*snapshot.Latest, error) {
	return localcloud.LatestKeys(ctx, stack)
}

func (restorer) MainNodes(ctx context.Context, stack string) ([]string, int, error) {
	return localcloud.MainNodes(ctx, stack)
}

func (restorer) RemoveMainNodes(ctx context.Context, stack string) error {
	return localcloud.RemoveMainNodes(ctx, stack)
}
