package docker

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/moby/moby/client"

	"devctl/images"
	"devctl/internal/image/layers"
)

// ownRepository starts the names of devctl's own images.
const ownRepository = "localhost/devctl/"

// foreign reports whether the machines have another processor than Docker, as cloud machines have for a new Mac.
func (e *Engine) foreign(ctx context.Context) (bool, error) {
	if e.Architecture == "" {
		return false, nil
	}
	limited, cancel := context.WithTimeout(ctx, CallTimeout)
	defer cancel()
	engine, err := e.API.ServerVersion(limited, client.ServerVersionOptions{})
	if err != nil {
		return false, e.Explain(ctx, "ask Docker for its processor type", err)
	}
	return engine.Arch != e.Architecture, nil
}

// foreignName returns the name in Docker of one of devctl's images for another processor. On the machines it has its
// usual name, but here that belongs to the image of local stacks.
func (e *Engine) foreignName(ref string) string {
	return strings.Replace(ref, ":", "."+e.Architecture+":", 1)
}

// NameInDocker returns the name under which Docker has an image of the machines.
func (e *Engine) NameInDocker(ctx context.Context, ref string) (string, error) {
	if !strings.HasPrefix(ref, ownRepository) {
		return ref, nil
	}
	if foreign, err := e.foreign(ctx); !foreign {
		return ref, err
	}
	return e.foreignName(ref), nil
}

// buildForeign builds one of devctl's images for another processor. It runs Docker's own program, because the builder
// in Docker's API cannot do that with the containerd store.
func (e *Engine) buildForeign(ctx context.Context, img images.Image, base string, log func(string)) error {
	started := time.Now()
	dir, err := os.MkdirTemp(layers.TempDir(), "devctl-build-")
	if err != nil {
		return fmt.Errorf("create a temporary folder: %w; set TMPDIR to a writable folder", err)
	}
	defer os.RemoveAll(dir)
	for _, f := range img.Files {
		file := filepath.Join(dir, f.Name)
		err := os.MkdirAll(filepath.Dir(file), 0o755)
		if err == nil {
			err = os.WriteFile(file, f.Data, fs.FileMode(f.Mode))
		}
		if err != nil {
			return fmt.Errorf("write the build context of image %q: %w", img.Name, err)
		}
	}
	log(fmt.Sprintf("image %s: building it for %s with emulation", img.Name, e.Architecture))
	build := images.Build{
		Context: dir, Dockerfile: filepath.Join(dir, "Containerfile"),
		Args: map[string]string{"BASE": e.foreignName(base), "VERSIONS": img.Versions},
	}
	if err := e.buildImage(ctx, e.foreignName(img.Ref), build); err != nil {
		return fmt.Errorf("build image %q for %s: %w", img.Name, e.Architecture, err)
	}
	log(fmt.Sprintf("image %s: built in %s", img.Name, Seconds(started)))
	return nil
}

// saveOwn writes an archive of one of devctl's images, with the name that it has on the machines.
func (e *Engine) saveOwn(ctx context.Context, ref string, w io.Writer, log func(string)) error {
	name, err := e.NameInDocker(ctx, ref)
	if err != nil {
		return err
	}
	if name == ref {
		return e.save(ctx, ref, w, log)
	}
	saved, err := layers.Split(func(w io.Writer) error { return e.save(ctx, name, w, log) })
	if err != nil {
		return err
	}
	defer saved.Close()
	saved.Images[0].Names = []string{ref}
	layer := func(digest string) (*io.SectionReader, error) { return saved.Layer(digest), nil }
	return layers.Join(w, saved.Images[:1], nil, layer)
}
