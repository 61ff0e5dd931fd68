package localcloud

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/docker/docker/api/types/container"
)

// packageList is where dpkg lists the installed packages.
const packageList = "/var/lib/dpkg/status"

// PackageList returns dpkg's list of the packages in an image of this machine. It reads the list from a container that never
// starts. The container has the stack's label, so that a killed devctl leaves nothing that `destroy` does not remove.
func (c *Cloud) PackageList(ctx context.Context, stack, ref string) (list []byte, err error) {
	if ref, err = c.nameInDocker(ctx, ref); err != nil {
		return nil, err
	}
	err = c.call(ctx, fmt.Sprintf("list the packages of image %q", ref), func(ctx context.Context) (err error) {
		created, err := c.docker.ContainerCreate(ctx, &container.Config{
			Image: ref, Entrypoint: []string{"/bin/false"}, Labels: map[string]string{labelStack: stack, labelNode: "reader"},
		}, &container.HostConfig{NetworkMode: "none"}, nil, c.platform(ctx, "1.41"), "")
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, c.removeContainer(context.WithoutCancel(ctx), created.ID)) }()
		list, err = c.readFile(ctx, created.ID, packageList, math.MaxInt64)
		return err
	})
	return list, err
}
