package localcloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/docker"
)

// servicesDir is where workers mount the image store of the stack's own services.
const servicesDir = "/usr/lib/devctl-services"

// The scripts that change this store. loadScript reads images from stdin, see fillScript. It removes those that are not
// in $KEEP last, because the new ones may need their layers.
const (
	loadScript  = openStore + "store load --quiet\n" + removeOthers
	pruneScript = openStore + removeOthers

	openStore = `set -eu
store() { podman --root ` + servicesDir + ` --runroot /run/fill --storage-opt "" "$@"; }
`
	removeOthers = `for image in $(store images --filter dangling=false --format '{{.Repository}}:{{.Tag}}'); do
	case " $KEEP " in *" $image "*) ;; *) store rmi "$image" ;; esac
done
sync`
)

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
// images that are not wanted, leased or in use. It asks for those as late as it can. set contains the node image.
func (c *Cloud) ProvideServices(ctx context.Context, stack string, set *images.Set, wanted []images.Service, used func() ([]string, error), log func(string)) error {
	if err := c.ensureNodeImage(ctx, set, log); err != nil {
		return err
	}
	unlock, err := c.lockStore(ctx, stack, log)
	if err != nil {
		return err
	}
	index, err := c.readIndex(ctx, stack, set)
	unlock() // other deployments do not wait for builds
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
	return c.changeStore(ctx, stack, used, log, func(ctx context.Context, needed []string) error {
		index, err := c.readIndex(ctx, stack, set) // another deployment may have changed it
		if err != nil {
			return err
		}
		missing = slices.DeleteFunc(missing, index.has)
		if len(missing) == 0 {
			return nil
		}
		if index.layers == nil {
			index = c.seedServices(ctx, stack, set, missing, log)
		}
		return c.withStore(ctx, stack, set.Node.Ref, loadScript, append(keep, needed...), func(helper string) error {
			return c.sendLayers(ctx, helper, missing, index.storedLayers(), log)
		})
	})
}

// PruneServices removes the images that are neither leased nor in use from the workers of a stack.
func PruneServices(ctx context.Context, stack string, used func() ([]string, error)) error {
	return withCloud(func(c *Cloud) error {
		workers, err := c.Containers(ctx, "list containers", ofWorkers(stack))
		if err != nil || len(workers) == 0 {
			return err
		}
		return c.pruneServices(ctx, stack, workers[0].ImageID, used)
	})
}

func (c *Cloud) pruneServices(ctx context.Context, stack, nodeImage string, used func() ([]string, error)) error {
	return c.changeStore(ctx, stack, used, func(string) {}, func(ctx context.Context, needed []string) error {
		return c.withStore(ctx, stack, nodeImage, pruneScript, needed, func(helper string) error {
			return c.load(ctx, helper, func(io.Writer) error { return nil })
		})
	})
}

// changeStore locks the store of a stack's workers, and calls change with the images that must stay.
func (c *Cloud) changeStore(ctx context.Context, stack string, used func() ([]string, error), log func(string),
	change func(ctx context.Context, needed []string) error) error {
	unlock, err := c.lockStore(ctx, stack, log)
	if err != nil {
		return err
	}
	defer unlock()
	// The order matters: a deployment ends its lease after the controllers have learned of its images.
	leased, err := c.Leased(ctx)
	if err != nil {
		return err
	}
	running, err := used()
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, docker.TransferTimeout)
	defer cancel()
	return c.Explain(ctx, "update the images of the workers", change(limited, append(leased, running...)))
}

// lockStore locks the store of a stack's workers, and removes the container that a killed command has left in it.
func (c *Cloud) lockStore(ctx context.Context, stack string, log func(string)) (unlock func(), err error) {
	unlock, err = c.LockImages(ctx, "store-"+stack, "sent to the workers", log)
	if err != nil {
		return nil, err
	}
	if err := c.RemoveContainer(ctx, loaderName(stack)); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// loaderName names the container of withStore. It is the same for all processes that share the lock of the store.
func loaderName(stack string) string { return fmt.Sprintf("devctl-load_%s_%d", stack, os.Getuid()) }

// ensureNodeImage builds the image for withStore. A new devctl may have another one than the stack's machines.
func (c *Cloud) ensureNodeImage(ctx context.Context, set *images.Set, log func(string)) error {
	if exists, err := c.ImageExists(ctx, set.Node.Ref); err != nil || exists {
		return err
	}
	return c.BuildImages(ctx, set.Base, []images.Image{set.Node}, log)
}

// withStore calls use with a container that can read and fill the image store of a stack's own services. If it is started, it
// runs script with keep as $KEEP. The caller holds the lock of the store.
func (c *Cloud) withStore(ctx context.Context, stack, nodeImage, script string, keep []string,
	use func(helper string) error) (err error) {
	helper := ""
	err = c.Call(ctx, "open the image store of stack "+stack, func(ctx context.Context) error {
		helper, err = c.createLoader(ctx, loaderName(stack), []mount.Mount{servicesMount(stack, false)}, container.Config{
			Image:      nodeImage,
			Entrypoint: []string{"/bin/sh", "-c", script},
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
