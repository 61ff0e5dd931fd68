package docker

import (
	"archive/tar"
	"context"
	"io"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
)

// Labels of the containers that are removed with a stack.
const (
	LabelStack = "devctl.stack"
	LabelNode  = "devctl.node"
)

// RemoveContainer removes a container and its anonymous volumes. It also succeeds if there is none.
func (e *Engine) RemoveContainer(ctx context.Context, id string) error {
	return e.Call(ctx, "remove container "+id, func(ctx context.Context) error {
		err := e.API.ContainerRemove(ctx, id, container.RemoveOptions{Force: true, RemoveVolumes: true})
		if errdefs.IsConflict(err) {
			return e.waitRemoved(ctx, id)
		}
		return IgnoreNotFound(err)
	})
}

// waitRemoved waits for a container that another process is removing, for example a stopped run.
func (e *Engine) waitRemoved(ctx context.Context, id string) error {
	removed, failed := e.API.ContainerWait(ctx, id, container.WaitConditionRemoved)
	select {
	case <-removed:
		return nil
	case err := <-failed:
		return IgnoreNotFound(err)
	}
}

// ReadFile reads at most limit bytes of a file in a container.
func (e *Engine) ReadFile(ctx context.Context, id, file string, limit int64) ([]byte, error) {
	packed, _, err := e.API.CopyFromContainer(ctx, id, file)
	if err != nil {
		return nil, err
	}
	defer packed.Close()
	files := tar.NewReader(packed)
	if _, err := files.Next(); err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(files, limit))
}
