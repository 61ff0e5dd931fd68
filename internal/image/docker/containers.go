package docker

import (
	"archive/tar"
	"context"
	"io"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
)

// Labels of the containers that are removed with a stack.
const (
	LabelStack = "devctl.stack"
	LabelNode  = "devctl.node"
)

// Containers lists running and stopped containers, the newest first.
func (e *Engine) Containers(ctx context.Context, action string, selector client.Filters) ([]container.Summary, error) {
	found, err := e.Query(ctx, action, e.API.ContainerList, client.ContainerListOptions{All: true, Filters: selector})
	return found.Items, err
}

// InspectContainer describes a container. Like the other single requests here, it belongs inside a Call.
func (e *Engine) InspectContainer(ctx context.Context, id string) (container.InspectResponse, error) {
	found, err := e.API.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
	return found.Container, err
}

// StartContainer starts a container, unless it runs.
func (e *Engine) StartContainer(ctx context.Context, id string) error {
	_, err := e.API.ContainerStart(ctx, id, client.ContainerStartOptions{})
	return err
}

// KillContainer stops a container without a warning, as a power cut does.
func (e *Engine) KillContainer(ctx context.Context, id string) error {
	_, err := e.API.ContainerKill(ctx, id, client.ContainerKillOptions{Signal: "KILL"})
	return err
}

// RenameContainer changes the name that `docker ps` shows.
func (e *Engine) RenameContainer(ctx context.Context, id, name string) error {
	_, err := e.API.ContainerRename(ctx, id, client.ContainerRenameOptions{NewName: name})
	return err
}

// SetRestartPolicy says when Docker starts a container by itself.
func (e *Engine) SetRestartPolicy(ctx context.Context, id string, policy container.RestartPolicyMode) error {
	options := client.ContainerUpdateOptions{RestartPolicy: &container.RestartPolicy{Name: policy}}
	_, err := e.API.ContainerUpdate(ctx, id, options)
	return err
}

// CopyInto unpacks a tar archive in a folder of a container.
func (e *Engine) CopyInto(ctx context.Context, id, dir string, archive io.Reader) error {
	_, err := e.API.CopyToContainer(ctx, id, client.CopyToContainerOptions{DestinationPath: dir, Content: archive})
	return err
}

// CopyOut returns a tar archive of a file or a folder in a container.
func (e *Engine) CopyOut(ctx context.Context, id, path string) (io.ReadCloser, error) {
	packed, err := e.API.CopyFromContainer(ctx, id, client.CopyFromContainerOptions{SourcePath: path})
	return packed.Content, err
}

// RemoveContainer removes a container and its anonymous volumes. It also succeeds if there is none.
func (e *Engine) RemoveContainer(ctx context.Context, id string) error {
	return e.Call(ctx, "remove container "+id, func(ctx context.Context) error {
		_, err := e.API.ContainerRemove(ctx, id, client.ContainerRemoveOptions{Force: true, RemoveVolumes: true})
		if errdefs.IsConflict(err) {
			return e.waitRemoved(ctx, id)
		}
		return IgnoreNotFound(err)
	})
}

// waitRemoved waits for a container that another process is removing, for example a stopped run.
func (e *Engine) waitRemoved(ctx context.Context, id string) error {
	removed := e.API.ContainerWait(ctx, id, client.ContainerWaitOptions{Condition: container.WaitConditionRemoved})
	select {
	case <-removed.Result:
		return nil
	case err := <-removed.Error:
		return IgnoreNotFound(err)
	}
}

// ReadFile reads at most limit bytes of a file in a container.
func (e *Engine) ReadFile(ctx context.Context, id, file string, limit int64) ([]byte, error) {
	packed, err := e.CopyOut(ctx, id, file)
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
