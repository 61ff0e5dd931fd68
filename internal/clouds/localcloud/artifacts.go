package localcloud

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/client"
	"golang.org/x/sys/unix"

	"devctl/images"
	"devctl/internal/image/docker"
)

const (
	// artifactsDir is where nodes mount the artifacts volume. It contains the daemon, and the image store in images/.
	artifactsDir   = "/usr/lib/devctl"
	artifactsStore = artifactsDir + "/images"
	// completeFile is the last file written to the volume. It lists the images there.
	completeFile = artifactsDir + "/complete"
)

// fillScript completes the store. Its first argument is the number of images on stdin, and the others are the names of
// all new images. --storage-opt clears the list of additional stores, because the node image lists this store there.
const fillScript = `set -eu
store() { podman --root ` + artifactsStore + ` --runroot /run/fill --storage-opt "" "$@"; }
[ "$1" = 0 ] || store load --quiet
shift
store image inspect "$@" >/dev/null
sync
echo "$@" >>` + completeFile

// EnsureArtifacts makes sure that the node image and the artifacts volume of the set exist. It builds what is missing.
// All stacks share them and find them by content, so nothing is built twice.
func (c *Cloud) EnsureArtifacts(ctx context.Context, set *images.Set, log func(string)) error {
	unlock, err := c.LockCache(ctx, log)
	if err != nil {
		return err
	}
	defer unlock()

	if err := c.LeaseCache(ctx, append([]images.Image{set.Base, set.Node}, set.Services...), set.Store); err != nil {
		return err
	}
	exists, err := c.HasArtifacts(ctx, set.Node.Ref, set.Store)
	if err != nil {
		return err
	}
	if exists {
		stored, err := c.storedImages(ctx, set)
		if err == nil {
			return c.addImages(ctx, set, stored, log)
		}
		if !errors.Is(err, errNotInVolume) {
			return err
		}
	}
	if err := c.EnsureImages(ctx, set.Base, append([]images.Image{set.Node}, set.Services...), log); err != nil {
		return err
	}
	if c.Stopped() {
		return errors.New("interrupted; the image store is not filled")
	}
	if err := c.fillStore(ctx, set, log); err != nil {
		return err
	}
	if err := c.pruneCache(ctx, set); err != nil {
		log(fmt.Sprintf("warning: old images stay in Docker for now: %v", err))
	}
	return ctx.Err()
}

// HasArtifacts reports whether the node image and the artifacts volume exist. It does not check the content of the
// volume.
func (c *Cloud) HasArtifacts(ctx context.Context, nodeImage, store string) (bool, error) {
	exists, err := c.ImageExists(ctx, nodeImage)
	if err != nil || !exists {
		return false, err
	}
	return c.hasVolume(ctx, fmt.Sprintf("look for volume %q", store), store)
}

// storedImages returns the images in the artifacts volume. It returns errNotInVolume if the volume was not filled completely.
func (c *Cloud) storedImages(ctx context.Context, set *images.Set) (refs []string, err error) {
	err = c.withHelper(ctx, set, nil, func(helper string) error {
		return c.readMounted(ctx, helper, artifactsMount(set), path.Base(completeFile), func(_ string, r io.Reader) error {
			text, err := io.ReadAll(r)
			refs = strings.Fields(string(text))
			return err
		})
	})
	return refs, err
}

// fillStore creates the artifacts volume. It first removes an incomplete one.
func (c *Cloud) fillStore(ctx context.Context, set *images.Set, log func(string)) error {
	started := time.Now()
	if err := c.removeSeeder(ctx); err != nil {
		return err
	}
	action := fmt.Sprintf("fill volume %q", set.Store)
	err := c.Call(ctx, action, func(ctx context.Context) error {
		if err := c.RemoveVolume(ctx, set.Store); err != nil {
			return err
		}
		labels := map[string]string{labelCache: "true", labelImages: strings.Join(set.Refs(), " ")}
		_, err := c.API.VolumeCreate(ctx, client.VolumeCreateOptions{Name: set.Store, Labels: labels})
		return err
	})
	if err != nil {
		return err
	}
	daemon, err := docker.Pack([]images.File{set.Daemon})
	if err != nil {
		return fmt.Errorf("pack the node daemon: %w", err)
	}
	err = c.withHelper(ctx, set, nil, func(helper string) error {
		return c.Call(ctx, action, func(ctx context.Context) error {
			return c.CopyInto(ctx, helper, artifactsDir, daemon)
		})
	})
	if err != nil {
		return err
	}
	if err := c.addImages(ctx, set, nil, log); err != nil {
		return err
	}
	log(fmt.Sprintf("image store: filled in %s", docker.Seconds(started)))
	return nil
}

// addImages loads the images of services into the artifacts volume, except those that are stored there.
func (c *Cloud) addImages(ctx context.Context, set *images.Set, stored []string, log func(string)) error {
	refs, err := c.serviceImages(ctx, set)
	refs = slices.DeleteFunc(refs, func(ref string) bool { return slices.Contains(stored, ref) })
	if err != nil || len(refs) == 0 {
		return err
	}
	var copied storeIndex
	if stored == nil {
		labels := map[string]string{labelCache: "true"}
		copied = c.seed(ctx, seeding{set, artifactsMount(set), artifactsStore, labels, refs}, log)
	}
	missing := slices.DeleteFunc(slices.Clone(refs), copied.has)
	if len(missing) > 0 {
		log(fmt.Sprintf("image store: loading %d of %d images", len(missing), len(stored)+len(refs)))
	}
	args := append([]string{strconv.Itoa(len(missing))}, refs...)
	return c.withHelper(ctx, set, args, func(helper string) error {
		filling, cancel := context.WithTimeout(ctx, docker.TransferTimeout)
		defer cancel()
		err := c.load(filling, helper, func(w io.Writer) error {
			if len(missing) == 0 {
				return nil
			}
			return c.Export(filling, missing, w)
		})
		return c.Explain(ctx, fmt.Sprintf("fill volume %q", set.Store), err)
	})
}

// load starts the container, whose script loads images from stdin, and lets send write their archive.
func (c *Cloud) load(ctx context.Context, helper string, send func(io.Writer) error) error {
	attached, err := c.API.ContainerAttach(ctx, helper, client.ContainerAttachOptions{Stream: true, Stdin: true})
	if err != nil {
		return err
	}
	defer attached.Close()
	defer context.AfterFunc(ctx, attached.Close)()
	finished := c.API.ContainerWait(ctx, helper, client.ContainerWaitOptions{Condition: container.WaitConditionNextExit})
	if err := c.StartContainer(ctx, helper); err != nil {
		return err
	}
	// If the script exits early, its exit code says more than the broken pipe. It is read below.
	if err := send(attached.Conn); err != nil && !errors.Is(err, unix.EPIPE) && !errors.Is(err, unix.ECONNRESET) {
		return err
	}
	if err := attached.CloseWrite(); err != nil && !errors.Is(err, unix.ENOTCONN) {
		return err
	}
	select {
	case result := <-finished.Result:
		if result.StatusCode != 0 {
			return fmt.Errorf("podman load exited with code %d\n%s", result.StatusCode, c.lastLogLines(ctx, helper, 15))
		}
		return nil
	case err := <-finished.Error:
		return err
	}
}

// serviceImages returns all versions of the set's services on this machine. Any stack may change to this set, and its new nodes
// must run its old deployment until the next one.
func (c *Cloud) serviceImages(ctx context.Context, set *images.Set) ([]string, error) {
	if len(set.Services) == 0 { // without a pattern, Docker lists all images
		return nil, nil
	}
	var patterns, refs []string
	for _, s := range set.Services {
		repository, _, _ := strings.CutLast(s.Ref, ":")
		patterns = append(patterns, repository+":*")
	}
	found, err := c.ListImages(ctx, patterns...)
	for _, img := range found {
		refs = append(refs, img.RepoTags...)
	}
	return refs, err
}

func artifactsMount(set *images.Set) mount.Mount {
	return mount.Mount{Type: mount.TypeVolume, Source: set.Store, Target: artifactsDir}
}

// withHelper calls use with a container that has the artifacts volume. If it is started, it runs fillScript with args. withHelper
// removes one that an interrupted run left. That is safe, because this process holds the cache lock.
func (c *Cloud) withHelper(ctx context.Context, set *images.Set, args []string,
	use func(helper string) error) (err error) {
	var id string
	name := "devctl-fill-" + strings.TrimPrefix(set.Store, "devctl-artifacts-")
	err = c.Call(ctx, fmt.Sprintf("create container %q", name), func(ctx context.Context) error {
		err := c.RemoveContainer(ctx, name)
		if err != nil {
			return err
		}
		id, err = c.createLoader(ctx, name, []mount.Mount{artifactsMount(set)}, container.Config{
			Image:      set.Node.Ref,
			Entrypoint: append([]string{"/bin/sh", "-c", fillScript, "fill"}, args...),
			Labels:     map[string]string{labelCache: "true"},
		})
		return err
	})
	if err != nil {
		return err
	}
	// Remove it even if ctx has ended, because nothing else removes this container.
	defer func() { err = errors.Join(err, c.removeContainer(context.WithoutCancel(ctx), id)) }()
	return use(id)
}

// createLoader creates a container without a network, whose script reads images from stdin into a volume.
func (c *Cloud) createLoader(ctx context.Context, name string, mounts []mount.Mount, config container.Config) (string, error) {
	host := c.nodeHostConfig()
	host.NetworkMode, host.Mounts = "none", mounts
	config.AttachStdin, config.OpenStdin, config.StdinOnce = true, true, true
	return c.createMachine(ctx, &config, host, nil, name)
}

// storePrefix starts the names of all versions of a set's store. Tests have their own, and a deployment's set has no store.
func storePrefix(set *images.Set) string {
	kind, _, _ := strings.Cut(set.Store, "artifacts-")
	return cmp.Or(kind, "devctl-") + "artifacts-"
}

// pruneCache removes the volumes and images of versions that no stack uses or is about to use.
func (c *Cloud) pruneCache(ctx context.Context, set *images.Set) error {
	leased, err := c.Leased(ctx)
	if err != nil {
		return err
	}
	used, err := c.removeStores(ctx, storePrefix(set), append(leased, set.Store)...)
	if err != nil {
		return err
	}
	for _, img := range slices.Concat([]images.Image{set.Base, set.Node}, docker.OwnBases(set.Services), set.Services) {
		repository, _, _ := strings.Cut(img.Ref, ":")
		if err := c.RemoveImages(ctx, repository, slices.Concat(used, leased, []string{img.Ref})...); err != nil {
			return err
		}
	}
	return nil
}

// removeStores removes the unused artifacts volumes with the given prefix, except keep. It returns the images of those that
// are left.
func (c *Cloud) removeStores(ctx context.Context, prefix string, keep ...string) (used []string, err error) {
	found, err := c.stores(ctx)
	if err != nil {
		return nil, err
	}

	err = c.Call(ctx, "remove unused artifacts volumes", func(ctx context.Context) error {
		for _, v := range found {
			if !slices.Contains(keep, v.Name) && strings.HasPrefix(v.Name, prefix) {
				err := c.RemoveVolume(ctx, v.Name)
				if err == nil {
					continue
				}
				if !errdefs.IsConflict(err) {
					return err
				}
			}
			used = append(used, strings.Fields(v.Labels[labelImages])...)
		}
		return nil
	})
	return used, err
}

// PurgeCache removes the unused images and artifacts volumes of all stacks.
func PurgeCache(ctx context.Context) error {
	c, err := Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	unlock, err := c.LockCache(ctx, func(string) {})
	if err != nil {
		return err
	}
	defer unlock()
	if err := c.removeSeeder(ctx); err != nil {
		return err
	}
	deploying, err := c.EndCacheLeases(ctx)
	if err != nil {
		return err
	}
	used, err := c.removeStores(ctx, "devctl-artifacts-")
	if err != nil {
		return err
	}
	if err := c.RemoveImages(ctx, images.ServicesRepository+"*", deploying...); err != nil {
		return err
	}
	return c.RemoveImages(ctx, "localhost/devctl/*", used...)
}
