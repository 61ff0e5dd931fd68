package clitest

import (
	"context"
	"errors"
	"io"

	"devctl/api"
)

var errNoDisks = errors.New("simulated nodes have no disks")

func (c *fakeCluster) VolumeJob(context.Context, func() (io.ReadCloser, error)) (io.ReadCloser, error) {
	return nil, errNoDisks
}

func (c *fakeCluster) MoveVolumes(context.Context, api.MoveRequest) error { return errNoDisks }

func (c *fakeCluster) BackupKey(context.Context) (string, error) { return "simulated", nil }

func (c *fakeCluster) BackupSecrets(context.Context) (*api.SealedSecrets, error) { return nil, nil }
