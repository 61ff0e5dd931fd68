package install

import (
	"context"
	"fmt"
	"io"
	"strings"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/lists"
	"devctl/units"
)

// unnamedImage is how podman lists an image that has lost its name to a newer one.
const unnamedImage = "<none>:<none>"

// removeBridge removes what podman leaves in the kernel until the next boot.
const removeBridge = `
nft 'add table inet netavark; delete table inet netavark'
[ ! -e /sys/class/net/podman0 ] || ip link delete podman0
ip route flush table all root ` + units.ContainerNetwork

const volumesStay = "root's podman also has %s, so all volumes stay in " + api.VolumesDir +
	". Delete those of the stack with `podman volume rm`.\n"

// clearPodman removes devctl's images and containers. The rest only goes if the server's owner has not used podman,
// because their volumes are in the same folder as the stack's.
func (m Machine) clearPodman(ctx context.Context, user io.Writer) error {
	others, err := m.removeOwnImages(ctx)
	if err != nil {
		return err
	}
	if len(others) > 0 {
		_, err := fmt.Fprintf(user, volumesStay, strings.Join(others, ", "))
		return err
	}
	if err := m.Run(ctx, units.Podman, "image", "prune", "--force"); err != nil {
		return err
	}
	if err := m.Run(ctx, "sh", "-ec", removeBridge); err != nil {
		return err
	}
	return m.remove(append([]string{api.VolumesDir}, podmanDatabases...)...)
}

// removeOwnImages also removes their containers. It returns the names of the images and containers that remain.
func (m Machine) removeOwnImages(ctx context.Context) (others []string, err error) {
	listed, err := m.Output(ctx, units.Podman, "images", "--format={{.Repository}}:{{.Tag}}")
	if err != nil {
		return nil, err
	}
	named := lists.Without(strings.Fields(listed), []string{unnamedImage})
	own := lists.Filter(named, isOwnImage)
	if len(own) > 0 {
		if err := m.Run(ctx, append([]string{units.Podman, "rmi", "--force", "--ignore"}, own...)...); err != nil {
			return nil, err
		}
	}
	containers, err := m.Output(ctx, units.Podman, "ps", "--all", "--format={{.Names}}")
	return append(lists.Without(named, own), strings.Fields(containers)...), err
}

func isOwnImage(name string) bool {
	return strings.HasPrefix(name, "localhost/devctl/") || strings.HasPrefix(name, images.ServicesRepository)
}
