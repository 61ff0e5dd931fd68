package docker

import (
	"context"
	"errors"
	"io"
	"runtime"
	"strings"

	"github.com/docker/docker/api/types/image"

	"devctl/internal/base/lists"
	"devctl/internal/image/layers"
)

// LargeImage is the size from which pushes are worth their first time, when Docker compresses the layers that it has built.
const LargeImage = 100 << 20

// ImageLayers returns the digests of the layers of an image on this machine, the lowest first.
func (e *Engine) ImageLayers(ctx context.Context, ref string) ([]string, error) {
	found, err := e.inspect(ctx, ref)
	return found.RootFS.Layers, err
}

// ReadLayers returns images with at least those layers that are not stored. It tries a push from the size large. meter gets all that Docker sends.
func (e *Engine) ReadLayers(ctx context.Context, refs []string, stored map[string]bool, large int64, meter io.Writer) (*layers.Archive, error) {
	archive, err := layers.NewArchive()
	if err != nil {
		return nil, err
	}
	var whole []string
	for _, ref := range refs {
		if found, err := e.inspect(ctx, ref); err != nil || found.Size < large || !e.receive(ctx, archive, ref, found, stored, meter) {
			whole = append(whole, ref)
		}
	}
	if len(whole) > 0 {
		if err := archive.Add(func(w io.Writer) error { return e.Export(ctx, whole, io.MultiWriter(w, meter)) }); err != nil {
			return nil, errors.Join(err, archive.Close())
		}
	}
	return archive, nil
}

// receive adds the new layers of an image to the archive, if its lower half is stored. It reports whether that has worked. It
// needs an engine that shares this machine's loopback address, and whose IDs are the digests of configs.
func (e *Engine) receive(ctx context.Context, archive *layers.Archive, ref string, found image.InspectResponse, stored map[string]bool, meter io.Writer) bool {
	if all := found.RootFS.Layers; len(all) == 0 || !stored[all[(len(all)-1)/2]] || e.hasLargeTop(ctx, found) {
		return false
	}
	if containerd, err := e.usesContainerd(ctx); err != nil || containerd || runtime.GOOS != "linux" || !strings.HasPrefix(e.API.DaemonHost(), "unix:") {
		return false
	}
	wanted := layers.Image{Names: []string{ref}, Layers: found.RootFS.Layers}
	return archive.Receive(wanted, found.ID, stored, meter, func(repository string) error { return e.push(ctx, found.ID, repository+":new") }) == nil
}

// hasLargeTop reports whether the last layer is over a third of an image. That layer changes with most builds, and compressing
// it takes longer than saving all.
func (e *Engine) hasLargeTop(ctx context.Context, found image.InspectResponse) bool {
	steps, _ := e.API.ImageHistory(ctx, found.ID) // the push works without them
	top, _ := lists.Find(steps, func(step image.HistoryResponseItem) bool { return step.Size > 0 })
	return top.Size > found.Size/3
}

// push pushes an image under a name that it only has meanwhile.
func (e *Engine) push(ctx context.Context, id, name string) (err error) {
	if err := e.API.ImageTag(ctx, id, name); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.removeTag(context.WithoutCancel(ctx), name)) }()
	const noLogin = "e30=" // {}
	progress, err := e.API.ImagePush(ctx, name, image.PushOptions{RegistryAuth: noLogin})
	if err != nil {
		return err
	}
	return awaitEnd(progress)
}
