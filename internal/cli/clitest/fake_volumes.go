package clitest

import (
	"cmp"
	"context"
	"errors"
	"io"

	"devctl/api"
	"devctl/internal/backup"
)

var errNoDisks = errors.New("simulated nodes have no disks")

func (c *fakeCluster) VolumeJob(ctx context.Context, open func() (io.ReadCloser, error)) (io.ReadCloser, error) {
	if c.VolumeJobs == nil {
		return nil, errNoDisks
	}
	return c.VolumeJobs.Send(ctx, open)
}

func (c *fakeCluster) StartMove(context.Context, api.MoveRequest) (api.Drop, error) {
	return api.Drop{}, errNoDisks
}

func (c *fakeCluster) MoveVolumes(context.Context, api.MoveRequest) error { return errNoDisks }

func (c *fakeCluster) BackupKey(context.Context) (string, error) {
	return cmp.Or(c.rotatedKey, "simulated"), nil
}

func (c *fakeCluster) SetBackupKey(ctx context.Context, key string) (api.BackupTask, error) {
	c.rotatedKey = key
	return c.FullBackup(ctx)
}

// BackupSecrets returns none until the stack has a wrapped key, unless SealsSecrets is set.
func (c *fakeCluster) BackupSecrets(ctx context.Context) (*api.SealedSecrets, error) {
	if c.wrapped.Data == nil && !c.SealsSecrets {
		return nil, nil
	}
	key, _ := c.BackupKey(ctx)
	sealed, err := backup.Seal(key, map[string]string{})
	if err == nil {
		sealed.WrappedKey = c.wrapped.Data
	}
	return sealed, err
}

func (c *fakeCluster) SetWrappedKey(_ context.Context, key api.WrappedKey) error {
	c.wrapped = key
	return nil
}
