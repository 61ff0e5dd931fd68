package docker

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
)

// packageList is where dpkg lists the installed packages.
const packageList = "/var/lib/dpkg/status"

// PackageList returns dpkg's list of the packages in an image of this machine. It reads the list from a container that never
// starts. The container has the stack's label, so that a killed devctl leaves nothing that `destroy` does not remove.
func (e *Engine) PackageList(ctx context.Context, stack, ref string) (list []byte, err error) {
	if ref, err = e.NameInDocker(ctx, ref); err != nil {
		return nil, err
	}
	err = e.Call(ctx, fmt.Sprintf("list the packages of image %q", ref), func(ctx context.Context) (err error) {
		created, err := e.API.ContainerCreate(ctx, client.ContainerCreateOptions{
			Config: &container.Config{
				Image: ref, Entrypoint: []string{"/bin/false"}, Labels: map[string]string{LabelStack: stack, LabelNode: "reader"},
			},
			HostConfig: &container.HostConfig{NetworkMode: "none"},
			Platform:   e.platform(ctx, "1.41"),
		})
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, e.RemoveContainer(context.WithoutCancel(ctx), created.ID)) }()
		list, err = e.ReadFile(ctx, created.ID, packageList, math.MaxInt64)
		return err
	})
	return list, err
}
