package docker

import (
	"context"

	"github.com/moby/moby/api/types/volume"
	"github.com/moby/moby/client"
)

// Volumes lists the volumes that a filter selects.
func (e *Engine) Volumes(ctx context.Context, action string, selector client.Filters) ([]volume.Volume, error) {
	found, err := e.Query(ctx, action, e.API.VolumeList, client.VolumeListOptions{Filters: selector})
	return found.Items, err
}

// RemoveVolume removes a volume that no container uses. It also succeeds if there is none. It belongs inside a Call.
func (e *Engine) RemoveVolume(ctx context.Context, name string) error {
	_, err := e.API.VolumeRemove(ctx, name, client.VolumeRemoveOptions{})
	return IgnoreNotFound(err)
}
