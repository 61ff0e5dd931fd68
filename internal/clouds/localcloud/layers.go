package localcloud

import (
	"context"
	"fmt"
	"io"
	"time"

	"devctl/internal/image/docker"
	"devctl/internal/image/layers"
)

// slowToUnpack is the compressed size of layers from which users notice that podman unpacks them.
const slowToUnpack = 100 << 20

// sendLayers loads images into the helper's store, without the layers that are stored there.
func (c *Cloud) sendLayers(ctx context.Context, helper string, refs []string, stored map[string]bool, log func(string)) error {
	started := time.Now()
	archive, err := c.ReadLayers(ctx, refs, stored, layers.NewMeter("service images: reading them from Docker", 0, log))
	if err != nil {
		return err
	}
	defer archive.Close()
	added, size := archive.Missing(stored)
	meter := layers.NewMeter("service images: sending new layers", size, log)
	err = c.load(ctx, helper, func(w io.Writer) error {
		err := layers.Join(io.MultiWriter(w, meter), archive.Images, stored, func(digest string) (*io.SectionReader, error) { return archive.Layer(digest), nil })
		if err == nil && size > slowToUnpack {
			log(fmt.Sprintf("service images: unpacking %d MiB", size>>20))
		}
		return err
	})
	if err == nil {
		log(fmt.Sprintf("service images: %d sent to the workers in %s (new layers: %d, %.1f MiB)", len(refs), docker.Seconds(started), len(added), float64(size)/(1<<20)))
	}
	return err
}
