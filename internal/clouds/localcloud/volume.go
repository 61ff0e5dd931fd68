package localcloud

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/image"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/client"

	"devctl/internal/image/docker"
)

// errNotInVolume means that a volume does not exist or does not contain the file or folder. Docker also says "not
// found" about images and containers, which does not mean that the data is missing.
var errNotInVolume = errors.New("it does not exist")

// stackVolume returns the mount of a volume that is deleted with its stack. The first container that mounts it creates it.
func stackVolume(stack, name, target string, readOnly bool) mount.Mount {
	return mount.Mount{
		Type: mount.TypeVolume, Source: name, Target: target, ReadOnly: readOnly,
		VolumeOptions: &mount.VolumeOptions{Labels: map[string]string{labelStack: stack}},
	}
}

func (c *Cloud) hasVolume(ctx context.Context, action, name string) (bool, error) {
	err := c.Call(ctx, action, func(ctx context.Context) error {
		_, err := c.API.VolumeInspect(ctx, name, client.VolumeInspectOptions{})
		return err
	})
	return err == nil, docker.IgnoreNotFound(err)
}

// removeVolume also succeeds if the volume does not exist.
func (c *Cloud) removeVolume(ctx context.Context, action, name string) error {
	return c.Call(ctx, action, func(ctx context.Context) error {
		return c.RemoveVolume(ctx, name)
	})
}

// readVolume reads a file, or all files in a folder, from a volume. It uses a container that never starts.
func readVolume(ctx context.Context, stack string, m mount.Mount, what string, each func(name string, r io.Reader) error) (err error) {
	c, err := Connect()
	if err != nil {
		return err
	}
	defer c.Close()

	exists, err := c.hasVolume(ctx, "look for volume "+m.Source, m.Source) // creating the container would create it
	if err != nil || !exists {
		return cmp.Or(err, errNotInVolume)
	}

	helper, err := c.createReader(ctx, stack, m)
	if err != nil {
		return err
	}
	// Remove it even if ctx has ended. If devctl is killed, it is removed with the stack's nodes.
	defer func() { err = errors.Join(err, c.removeContainer(context.WithoutCancel(ctx), helper)) }()
	return c.readMounted(ctx, helper, m, what, each)
}

// readMounted reads files from the volume of a container.
func (c *Cloud) readMounted(ctx context.Context, id string, m mount.Mount, what string, each func(name string, r io.Reader) error) error {
	return c.Call(ctx, "read volume "+m.Source, func(ctx context.Context) error {
		packed, err := c.CopyOut(ctx, id, path.Join(m.Target, what))
		if errdefs.IsNotFound(err) {
			if _, err := c.InspectContainer(ctx, id); err != nil {
				return err
			}
			return errNotInVolume
		} else if err != nil {
			return err
		}
		defer packed.Close()
		for files := tar.NewReader(packed); ; {
			header, err := files.Next()
			if errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
			if header.Typeflag != tar.TypeReg {
				continue
			}
			if err := each(path.Base(header.Name), files); err != nil {
				return err
			}
		}
	})
}

// createReader creates a container with the volume. Docker requires an image, but any image will do. It takes
// the oldest: a new one may belong to another command, which is about to remove it.
func (c *Cloud) createReader(ctx context.Context, stack string, m mount.Mount) (id string, err error) {
	err = c.Call(ctx, "check volume "+m.Source, func(ctx context.Context) error {
		images, err := c.API.ImageList(ctx, client.ImageListOptions{})
		if err != nil {
			return err
		}
		if len(images.Items) == 0 {
			return fmt.Errorf("there is no image to create a container from; `devctl up -s %s` builds one", stack)
		}
		oldest := slices.MinFunc(images.Items, func(a, b image.Summary) int { return cmp.Compare(a.Created, b.Created) })
		created, err := c.API.ContainerCreate(ctx, client.ContainerCreateOptions{
			Config: &container.Config{
				Image: oldest.ID, Entrypoint: []string{"/bin/false"},
				Labels: map[string]string{labelStack: stack, labelNode: "reader"},
			},
			HostConfig: &container.HostConfig{NetworkMode: "none", Mounts: []mount.Mount{m}},
		})
		id = created.ID
		return err
	})
	return id, err
}

// readInfos parses the descriptions in a folder of a volume. There are none if the folder does not exist yet.
func readInfos[T any](ctx context.Context, stack string, m mount.Mount, dir string, parse func([]byte) (T, error)) ([]T, error) {
	var all []T
	err := readVolume(ctx, stack, m, dir, func(name string, r io.Reader) error {
		if !strings.HasSuffix(name, ".json") || strings.HasPrefix(name, ".") {
			return nil // left by a killed process
		}
		text, err := io.ReadAll(r)
		if err != nil {
			return err
		}
		info, err := parse(text)
		all = append(all, info)
		return err
	})
	if errors.Is(err, errNotInVolume) {
		return nil, nil
	}
	return all, err
}
