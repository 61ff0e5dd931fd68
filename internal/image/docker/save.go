package docker

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"devctl/images"
	"devctl/internal/base/bytesize"
	"devctl/internal/image/layers"
)

// SaveService writes an archive of a service image for machines, in podman's format. It first builds all missing
// images of the set, because the others are usually needed next.
func (e *Engine) SaveService(ctx context.Context, set *images.Set, image string, w io.Writer, log func(string)) error {
	if err := e.BuildImages(ctx, set.Base, set.Services, log); err != nil {
		return err
	}
	return e.saveOwn(ctx, image, w, log)
}

// SaveServices is SaveService for several images. Docker reads the layers that they share only once.
func (e *Engine) SaveServices(ctx context.Context, set *images.Set, refs []string, into *layers.Archive,
	log func(string)) error {
	if err := e.BuildImages(ctx, set.Base, set.Services, log); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, TransferTimeout)
	defer cancel()
	refOf := map[string]string{}
	for _, ref := range refs {
		name, err := e.NameInDocker(ctx, ref)
		if err != nil {
			return err
		}
		refOf[name] = ref
	}
	err := into.Add(func(w io.Writer) error { return e.Export(ctx, slices.Sorted(maps.Keys(refOf)), w) })
	for _, image := range into.Images {
		for i, name := range image.Names {
			image.Names[i] = cmp.Or(refOf[name], name)
		}
	}
	return e.Explain(ctx, "save devctl's images", err)
}

func (e *Engine) save(ctx context.Context, image string, w io.Writer, log func(string)) error {
	started := time.Now()
	ctx, cancel := context.WithTimeout(ctx, TransferTimeout)
	defer cancel()
	action, title := "save image "+image, "image of "+layers.Title(image)
	saved, err := e.archiveOf(ctx, image)
	if err != nil {
		return e.Explain(ctx, action, err)
	}
	defer func() { _ = saved.Close() }()
	size, err := io.Copy(io.MultiWriter(w, layers.NewMeter(title+": reading", 0, log)), saved)
	if err != nil {
		return e.Explain(ctx, action, err)
	}
	log(fmt.Sprintf("%s: %s, saved in %s", title, bytesize.Rounded(size), Seconds(started)))
	return nil
}

// Export writes an archive of images.
func (e *Engine) Export(ctx context.Context, refs []string, w io.Writer) error {
	saved, err := e.archiveOf(ctx, refs...)
	if err != nil {
		return err
	}
	defer saved.Close()
	_, err = io.Copy(w, saved)
	return err
}

// LoadImage adds the image in an archive to Docker.
func (e *Engine) LoadImage(ctx context.Context, archive io.Reader) error {
	limited, cancel := context.WithTimeout(ctx, TransferTimeout)
	defer cancel()
	progress, err := e.API.ImageLoad(limited, archive)
	if err == nil {
		err = awaitEnd(progress)
	}
	return e.Explain(ctx, "load an image", err)
}
