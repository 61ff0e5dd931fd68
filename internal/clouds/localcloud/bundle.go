package localcloud

import (
	"context"
	"fmt"
	"io"
	"time"

	"devctl/images"
	"devctl/internal/image/layers"
)

// BuildImages builds images that are missing.
func (c *Cloud) BuildImages(ctx context.Context, base images.Image, others []images.Image, log func(string)) error {
	unlock, err := c.lockCache(ctx, log)
	if err != nil {
		return err
	}
	defer unlock()
	if err := c.leaseCache(ctx, append([]images.Image{base}, others...)); err != nil {
		return err
	}
	return c.ensureImages(ctx, base, others, log)
}

// SaveService writes an archive of a service image for cloud machines, in podman's format. It first builds all missing
// images of the set, because the others are usually needed next.
func (c *Cloud) SaveService(ctx context.Context, set *images.Set, image string, w io.Writer, log func(string)) error {
	builder := &Cloud{docker: c.docker, Stop: c.Stop, Architecture: "amd64"}
	if err := builder.BuildImages(ctx, set.Base, set.Services, log); err != nil {
		return err
	}
	return builder.saveOwn(ctx, image, w, log)
}

// SaveImage writes an archive of the image of one of a stack's own services. It first builds the image if it is missing.
func (c *Cloud) SaveImage(ctx context.Context, image images.Service, w io.Writer, log func(string)) error {
	if err := c.MakeImage(ctx, image, log); err != nil {
		return err
	}
	return c.save(ctx, image.Ref, w, log)
}

func (c *Cloud) save(ctx context.Context, image string, w io.Writer, log func(string)) error {
	started := time.Now()
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	action := "save image " + image
	saved, err := c.archiveOf(ctx, image)
	if err != nil {
		return c.explain(ctx, action, err)
	}
	defer func() { _ = saved.Close() }()
	size, err := io.Copy(io.MultiWriter(w, layers.NewMeter("image bundle: reading "+image, 0, log)), saved)
	if err != nil {
		return c.explain(ctx, action, err)
	}
	log(fmt.Sprintf("image bundle: %s, %d MiB, saved in %s", image, size>>20, seconds(started)))
	return nil
}
