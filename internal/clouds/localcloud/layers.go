package localcloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"time"

	"github.com/docker/docker/api/types/image"

	"devctl/internal/image/layers"
)

// largeImage is the size from which pushes are worth their first time, when Docker compresses the layers that it has built.
const largeImage = 256 << 20

// sendLayers loads images into the helper's store, without the layers that are stored there.
func (c *Cloud) sendLayers(ctx context.Context, helper string, refs []string, stored map[string]bool, log func(string)) error {
	started := time.Now()
	archive, err := c.readLayers(ctx, refs, stored, largeImage, layers.NewMeter("service images: reading them from Docker", 0, log))
	if err != nil {
		return err
	}
	defer archive.Close()
	count, size := archive.Missing(stored)
	meter := layers.NewMeter("service images: sending new layers", size, log)
	err = c.load(ctx, helper, func(w io.Writer) error {
		err := layers.Join(io.MultiWriter(w, meter), archive.Images, stored, func(digest string) (*io.SectionReader, error) { return archive.Layer(digest), nil })
		if err == nil && size > largeImage {
			log(fmt.Sprintf("service images: unpacking %d MiB", size>>20))
		}
		return err
	})
	if err == nil {
		log(fmt.Sprintf("service images: %d sent to the workers in %s (new layers: %d, %.1f MiB)", len(refs), seconds(started), count, float64(size)/(1<<20)))
	}
	return err
}

// readLayers returns images with at least those layers that are not stored. It tries a push from the size large. meter gets all that Docker sends.
func (c *Cloud) readLayers(ctx context.Context, refs []string, stored map[string]bool, large int64, meter io.Writer) (*layers.Archive, error) {
	archive, err := layers.NewArchive()
	if err != nil {
		return nil, err
	}
	var whole []string
	for _, ref := range refs {
		if found, err := c.inspect(ctx, ref); err != nil || found.Size < large || !c.receive(ctx, archive, ref, found, stored, meter) {
			whole = append(whole, ref)
		}
	}
	if len(whole) > 0 {
		if err := archive.Add(func(w io.Writer) error { return c.export(ctx, whole, io.MultiWriter(w, meter)) }); err != nil {
			return nil, errors.Join(err, archive.Close())
		}
	}
	return archive, nil
}

// receive adds the new layers of an image to the archive, if its lower half is stored. It reports whether that has worked. It
// needs an engine that shares this machine's loopback address, and whose IDs are the digests of configs.
func (c *Cloud) receive(ctx context.Context, archive *layers.Archive, ref string, found image.InspectResponse, stored map[string]bool, meter io.Writer) bool {
	if all := found.RootFS.Layers; len(all) == 0 || !stored[all[(len(all)-1)/2]] {
		return false
	}
	if containerd, err := c.usesContainerd(ctx); err != nil || containerd || runtime.GOOS != "linux" || !strings.HasPrefix(c.docker.DaemonHost(), "unix:") {
		return false
	}
	wanted := layers.Image{Names: []string{ref}, Layers: found.RootFS.Layers}
	return archive.Receive(wanted, found.ID, stored, meter, func(repository string) error { return c.push(ctx, found.ID, repository+":new") }) == nil
}

// push pushes an image under a name that it only has meanwhile.
func (c *Cloud) push(ctx context.Context, id, name string) (err error) {
	if err := c.docker.ImageTag(ctx, id, name); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.removeTag(context.WithoutCancel(ctx), name)) }()
	const noLogin = "e30=" // {}
	progress, err := c.docker.ImagePush(ctx, name, image.PushOptions{RegistryAuth: noLogin})
	if err != nil {
		return err
	}
	return awaitEnd(progress)
}
