package docker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/moby/moby/client"
	"github.com/moby/moby/client/pkg/versions"

	"devctl/internal/image/layers"
)

// noLogin is an empty login, as Docker's API wants it.
const noLogin = "e30="

// ImageLayers returns the digests of the layers of an image on this machine, the lowest first.
func (e *Engine) ImageLayers(ctx context.Context, ref string) ([]string, error) {
	found, err := e.inspect(ctx, ref)
	return found.RootFS.Layers, err
}

// ReadLayers returns images with those of their layers that are not stored. Names of the same image share an entry. meter
// gets all that Docker sends. The caller closes the result.
//
// `docker save` always reads all layers, while a push skips those that a registry has. So devctl acts as that registry,
// wherever Docker can reach it.
func (e *Engine) ReadLayers(ctx context.Context, refs []string, stored map[string]bool, meter io.Writer) (_ *layers.Archive, err error) {
	limited, cancel := context.WithTimeout(ctx, pushTimeout)
	defer cancel()
	archive := layers.NewArchive()
	defer func() {
		if err != nil {
			err = errors.Join(err, archive.Close())
		}
	}()

	from := pusher{engine: e, receiver: newReceiver(archive, meter), stored: stored}
	if address, err := e.openPort(ctx); err == nil { // an engine may forbid the tunnel
		repository, stop := e.port.serve(from.receiver.routes())
		defer stop()
		from.name = address + "/" + repository + ":" + pushedTag
	}

	var ids []string // of archive.Images
	for _, ref := range refs {
		found, err := e.inspect(limited, ref)
		if err != nil {
			return nil, err
		}
		if at := slices.Index(ids, found.ID); at >= 0 {
			archive.Images[at].Names = append(archive.Images[at].Names, ref)
			continue
		}

		if err := from.add(limited, ref, found); err != nil {
			return nil, e.Explain(ctx, fmt.Sprintf("read image %q from Docker", ref), err)
		}
		ids = append(ids, found.ID)
	}
	return archive, nil
}

// pushTimeout is longer than that of other transfers, because the classic store compresses slowly.
const pushTimeout = 6 * TransferTimeout

// pusher lets Docker push images to a receiver.
type pusher struct {
	engine   *Engine
	receiver *receiver
	name     string // of an image during its push; empty if Docker cannot push
	stored   map[string]bool
}

// add adds an image to the receiver's archive.
func (p pusher) add(ctx context.Context, ref string, found client.ImageInspectResult) error {
	if p.name == "" {
		return p.export(ctx, ref)
	}

	config, err := p.read(ctx, ref, found)
	// Before Docker 27, the containerd store cannot push an image that it has pulled for one of several processors.
	if err != nil && missingContent.MatchString(err.Error()) && !p.choosesPlatform() {
		return p.export(ctx, ref)
	} else if err != nil {
		return withIncompleteHint(err)
	}

	archive := p.receiver.archive
	archive.Images = append(archive.Images, layers.Image{Names: []string{ref}, Config: config, Layers: found.RootFS.Layers})
	return nil
}

// export adds an image with all of its layers.
func (p pusher) export(ctx context.Context, ref string) error {
	archive := p.receiver.archive
	err := archive.Add(func(w io.Writer) error {
		return p.engine.Export(ctx, []string{ref}, io.MultiWriter(w, p.receiver.meter))
	})
	if err == nil {
		archive.Images[len(archive.Images)-1].Names = []string{ref}
	}
	return err
}

// read adds the new layers of an image to the receiver's archive, and returns its config.
//
// Docker asks for blobs by digests that only its manifest explains. So the first push is told that all of them exist. The
// classic store still sends each layer that it has never pushed or pulled, and its ID of an image is that of the config.
// After a build, that is all that is needed. Otherwise a second push brings the rest.
func (p pusher) read(ctx context.Context, ref string, found client.ImageInspectResult) (config []byte, err error) {
	if err := p.engine.tag(ctx, ref, p.name); err != nil {
		return nil, err
	}
	if len(found.RepoTags)+len(found.RepoDigests) > 0 { // Docker deletes an image with its last name
		defer func() { err = errors.Join(err, p.engine.removeTag(context.WithoutCancel(ctx), p.name)) }()
	}

	p.receiver.skip(func(digest string) bool { return digest != found.ID })
	for range 2 {
		if err := p.push(ctx); err != nil {
			return nil, err
		}
		own, named, err := p.receiver.pushed(found.Architecture)
		if err != nil {
			return nil, err
		}
		if len(own.Layers) != len(found.RootFS.Layers) {
			return nil, fmt.Errorf("its manifest has %d layers, and not %d", len(own.Layers), len(found.RootFS.Layers))
		}

		lacking := p.collect(own, found.RootFS.Layers)
		if len(lacking) == 0 {
			text := p.receiver.blob(string(own.Config.Digest))
			return io.ReadAll(io.NewSectionReader(text.Outer()))
		}
		p.receiver.skip(func(digest string) bool { return slices.Contains(named, digest) && !slices.Contains(lacking, digest) })
	}
	return nil, errors.New("the push has left out a new layer")
}

// collect adds the layers that have arrived to the archive. It returns the digests of the blobs that are still needed.
func (p pusher) collect(own manifest, digests []string) (lacking []string) {
	if config := string(own.Config.Digest); p.receiver.blob(config) == nil {
		lacking = append(lacking, config)
	}

	archive := p.receiver.archive
	for i, digest := range digests {
		compressed := string(own.Layers[i].Digest)
		if content := p.receiver.blob(compressed); content != nil {
			archive.SetLayer(digest, content)
		}
		if !p.stored[digest] && !archive.HasLayer(digest) {
			lacking = append(lacking, compressed)
		}
	}
	return lacking
}

// choosingAPI is the version of Docker's API from which a push can choose among the processors of an image.
const choosingAPI = "1.46"

func (p pusher) choosesPlatform() bool {
	return versions.GreaterThanOrEqualTo(p.engine.API.ClientVersion(), choosingAPI)
}

func (p pusher) push(ctx context.Context) error {
	options := client.ImagePushOptions{RegistryAuth: noLogin, Platform: p.engine.platform(ctx, choosingAPI)}
	progress, err := p.engine.API.ImagePush(ctx, p.name, options)
	if err != nil {
		return err
	}
	return awaitEnd(progress)
}
