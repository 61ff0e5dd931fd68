package localcloud

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/container"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds/localcloud/localcloudtest"
	"devctl/internal/image/docker"
	"devctl/internal/image/layers"
	"devctl/test/size"
)

// TestProvideServices checks that podman refuses wrong layers, and that an image can use those of the image that it replaces.
func TestProvideServices(t *testing.T) {
	size.Long(t, "it fills image stores")
	const stack = "lclayers"
	c, ctx, dir := connect(t), t.Context(), t.TempDir()
	var last string
	log := func(line string) { last = line }
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	set, err := localcloudtest.Set()
	must(err)
	must(c.BuildImages(ctx, set.Base, []images.Image{set.Node}, log))
	clean := func() {
		ctx := context.Background()
		must(errors.Join(c.RemoveImages(ctx, images.ServicesRepository+stack+"*"), c.RemoveVolume(ctx, servicesMount(stack, false).Source)))
	}
	clean()
	t.Cleanup(clean)
	for _, name := range []string{"a", "b", "c"} {
		must(os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644))
	}
	version := func(file string) []images.Service {
		build := &images.Build{Context: dir, Inline: "FROM scratch\nCOPY a /\nCOPY " + file + " /a\nCOPY a /\n"} // one layer is there twice
		return []images.Service{named(t, stack, stack, build)}
	}
	none := func() ([]string, error) { return nil, nil }

	first := version("b")[0]
	must(c.MakeImage(ctx, first, log))
	archive, err := c.ReadLayers(ctx, []string{first.Ref}, nil, io.Discard)
	must(err)
	defer archive.Close()
	wrong := func(string) (*io.SectionReader, error) { return archive.Layer(archive.Images[0].Layers[0]), nil }
	for _, stored := range []map[string]bool{nil, {archive.Images[0].Layers[1]: true}} {
		err = c.withStore(ctx, stack, set.Node.Ref, loadScript, nil, func(helper string) error {
			return c.load(ctx, helper, func(w io.Writer) error { return layers.Join(w, archive.Images, stored, wrong) })
		})
		if err == nil || !strings.Contains(err.Error(), "Digest did not match") || strings.ContainsRune(err.Error(), 0) {
			t.Errorf("load a wrong layer, stored %v: %v", stored, err)
		}
	}

	leftover := container.Config{Image: set.Node.Ref, Labels: map[string]string{labelStack: stack}} // of a killed command
	_, err = c.createLoader(ctx, loaderName(stack), nil, leftover)
	must(err)
	must(c.ProvideServices(ctx, stack, set, version("b"), none, log))
	if left, err := c.Containers(ctx, "list containers", docker.Labelled(stackLabel(stack))); err != nil || len(left) > 0 {
		t.Errorf("%d containers are left: %v", len(left), err)
	}

	for _, file := range []string{"c", "b"} { // each removes the other
		last = ""
		must(c.ProvideServices(ctx, stack, set, version(file), none, log))
		if !strings.Contains(last, "new layers: 1,") {
			t.Errorf("version %s: %q", file, last)
		}
	}

	must(c.ProvideServices(ctx, stack, set, version("c"), func() ([]string, error) { return []string{first.Ref}, nil }, log))
	last = ""
	if must(c.ProvideServices(ctx, stack, set, version("b"), none, log)); last != "" {
		t.Errorf("an image that is in use was removed: %q", last)
	}

	edited := version("a")[0]
	sources, err := edited.Build.Hash()
	must(err)
	edited.Origin = &api.Origin{Sources: sources}
	must(os.WriteFile(filepath.Join(dir, "a"), []byte("saved during a deployment"), 0o644))
	err = c.MakeImage(ctx, edited, log)
	if exists, _ := c.ImageExists(ctx, edited.Ref); exists || err == nil || !strings.Contains(err.Error(), "its files have changed") {
		t.Errorf("the name of the old sources exists: %v, and the error is %v", exists, err)
	}
}

// named returns the image that a stack builds for a service.
func named(t *testing.T, stack, service string, build *images.Build) images.Service {
	t.Helper()
	content, err := build.Hash()
	if err != nil {
		t.Fatal(err)
	}
	return images.Service{Stack: stack, Ref: images.ServiceRef(service, content), Build: build}
}
