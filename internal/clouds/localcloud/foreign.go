package localcloud

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"devctl/images"
	"devctl/internal/image/layers"
)

// ownRepository starts the names of devctl's own images.
const ownRepository = "localhost/devctl/"

// foreign reports whether the machines have another processor than Docker, as cloud machines have for a new Mac.
func (c *Cloud) foreign(ctx context.Context) (bool, error) {
	if c.Architecture == "" {
		return false, nil
	}
	limited, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	engine, err := c.docker.ServerVersion(limited)
	if err != nil {
		return false, c.explain(ctx, "ask Docker for its processor type", err)
	}
	return engine.Arch != c.Architecture, nil
}

// foreignName returns the name in Docker of one of devctl's images for another processor. On the machines it has its
// usual name, but here that belongs to the image of local stacks.
func (c *Cloud) foreignName(ref string) string {
	return strings.Replace(ref, ":", "."+c.Architecture+":", 1)
}

// nameInDocker returns the name under which Docker has an image of the machines.
func (c *Cloud) nameInDocker(ctx context.Context, ref string) (string, error) {
	if !strings.HasPrefix(ref, ownRepository) {
		return ref, nil
	}
	if foreign, err := c.foreign(ctx); !foreign {
		return ref, err
	}
	return c.foreignName(ref), nil
}

// buildForeign builds one of devctl's images for another processor. It runs Docker's own program, because the builder
// in Docker's API cannot do that with the containerd store.
func (c *Cloud) buildForeign(ctx context.Context, img images.Image, base string, log func(string)) error {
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
	log(fmt.Sprintf("image %s: building it for %s with emulation", img.Name, c.Architecture))
	build := images.Build{
		Context: dir, Dockerfile: filepath.Join(dir, "Containerfile"),
		Args: map[string]string{"BASE": c.foreignName(base), "VERSIONS": img.Versions},
	}
	if err := c.buildImage(ctx, c.foreignName(img.Ref), build); err != nil {
		if strings.Contains(err.Error(), "exec format error") {
			err = fmt.Errorf("%w\nDocker has no emulator: install qemu-user-static on its machine", err)
		}
		return fmt.Errorf("build image %q for %s: %w", img.Name, c.Architecture, err)
	}
	log(fmt.Sprintf("image %s: built in %s", img.Name, seconds(started)))
	return nil
}

// saveOwn writes an archive of one of devctl's images, with the name that it has on the machines.
func (c *Cloud) saveOwn(ctx context.Context, ref string, w io.Writer, log func(string)) error {
	name, err := c.nameInDocker(ctx, ref)
	if err != nil {
		return err
	}
	if name == ref {
		return c.save(ctx, ref, w, log)
	}
	saved, err := layers.Split(func(w io.Writer) error { return c.save(ctx, name, w, log) })
	if err != nil {
		return err
	}
	defer saved.Close()
	saved.Images[0].Names = []string{ref}
	layer := func(digest string) (*io.SectionReader, error) { return saved.Layer(digest), nil }
	return layers.Join(w, saved.Images[:1], nil, layer)
}
