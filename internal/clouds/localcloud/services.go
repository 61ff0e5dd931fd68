package localcloud

import (
	"context"
	"errors"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"devctl/api"
	"devctl/images"
)

// servicesDir is where workers mount the image store of the stack's own services.
const servicesDir = "/usr/lib/devctl-services"

// servicesScript loads images from stdin, see fillScript. It removes those that are not in $KEEP last, because the new ones
// may need their layers.
const servicesScript = `set -eu
store() { podman --root ` + servicesDir + ` --runroot /run/fill --storage-opt "" "$@"; }
store load --quiet
for image in $(store images --filter dangling=false --format '{{.Repository}}:{{.Tag}}'); do
	case " $KEEP " in *" $image "*) ;; *) store rmi "$image" ;; esac
done
sync`

// servicesMount returns the mount of the volume with the images of a stack's own services. All workers share it, and it
// is deleted with the stack. It starts as the empty store in the node image.
func servicesMount(stack string, readOnly bool) mount.Mount {
	return stackVolume(stack, api.ResourceName(stack, "services"), servicesDir, readOnly)
}

// volumesMount returns the mount of the disk with the volumes of services. It belongs to the worker's name, so the next
// machine with this name has the same data. It is deleted with the stack. The node's containers.conf has its path.
func volumesMount(node api.Identity) mount.Mount {
	return stackVolume(node.Stack, api.ResourceName(node.Stack, "volumes", node.Name), api.VolumesDir, false)
}

// ProvideServices makes the images available on the stack's workers. It builds and sends only what is missing, and removes
// images that are neither wanted nor in use. It asks for those as late as it can. set contains the node image.
func (c *Cloud) ProvideServices(ctx context.Context, stack string, set *images.Set, wanted []images.Service, used func() ([]string, error), log func(string)) error {
	if err := c.ensureNodeImage(ctx, set, log); err != nil {
		return err
	}
	index, err := c.readIndex(ctx, stack, set)
	if err != nil {
		return err
	}
	var missing, keep []string
	for _, image := range wanted {
		keep = append(keep, image.Ref)
		if index.has(image.Ref) {
			continue
		}
		if err := c.MakeImage(ctx, image, log); err != nil {
			return err
		}
		missing = append(missing, image.Ref)
	}
	if len(missing) == 0 {
		return nil
	}
	running, err := used()
	if err != nil {
		return err
	}
	stored := map[string]bool{}
	for _, layer := range index.layers {
		stored[layer.Digest] = !layer.Flags.Incomplete
	}
	loading, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	err = c.withStore(loading, stack, set, append(keep, running...), func(helper string) error { return c.sendLayers(loading, helper, missing, stored, log) })
	return c.explain(ctx, "send images to the workers", err)
}

// ensureNodeImage builds the image for withStore. A new devctl may have another one than the stack's machines.
func (c *Cloud) ensureNodeImage(ctx context.Context, set *images.Set, log func(string)) error {
	if exists, err := c.imageExists(ctx, set.Node.Ref); err != nil || exists {
		return err
	}
	unlock, err := c.lockCache(ctx, log)
	if err != nil {
		return err
	}
	defer unlock()
	return c.ensureImages(ctx, set.Base, []images.Image{set.Node}, log)
}

// withStore calls use with a container that can read and fill the image store of a stack's own services. If it is started, it
// removes the images that are not in keep.
func (c *Cloud) withStore(ctx context.Context, stack string, set *images.Set, keep []string, use func(helper string) error) (err error) {
	helper := ""
	err = c.call(ctx, "open the image store of stack "+stack, func(ctx context.Context) error {
		helper, err = c.createLoader(ctx, "", servicesMount(stack, false), container.Config{
			Image:      set.Node.Ref,
			Entrypoint: []string{"/bin/sh", "-c", servicesScript},
			Env:        []string{"KEEP=" + strings.Join(keep, " ")},
			Labels:     map[string]string{labelStack: stack, labelNode: "reader"}, // as in createReader
		})
		return err
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.removeContainer(context.WithoutCancel(ctx), helper)) }()
	return use(helper)
}
