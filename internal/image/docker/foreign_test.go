package docker

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"devctl/images"
	"devctl/test/size"
)

// TestImagesForTwoProcessors builds one image for local nodes and for machines with another processor. It runs no
// program in them, so it needs no emulator.
func TestImagesForTwoProcessors(t *testing.T) {
	size.Long(t, "it builds several images")
	const name = ownRepository + "lcforeign"
	e, ctx, quiet := connect(t), t.Context(), func(string) {}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		endLeasesOf(t, e, name)
		must(e.RemoveImages(context.Background(), name+"*"))
	})
	base := images.Image{Name: "base", Ref: name + "-base:1"}
	service := images.Image{Name: "service", Ref: name + ":1", Files: []images.File{
		{Name: "Containerfile", Mode: 0o644, Data: []byte("ARG BASE\nFROM ${BASE}\nCOPY Containerfile /\n")},
	}}
	processors := []string{runtime.GOARCH, map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]}
	for _, e.Architecture = range processors {
		dir := t.TempDir()
		root, err := Pack([]images.File{{Name: strings.TrimPrefix(packageList, "/"), Mode: 0o644, Data: []byte(e.Architecture)}})
		must(err)
		must(os.WriteFile(filepath.Join(dir, rootArchive), root.(*bytes.Buffer).Bytes(), 0o644))
		must(e.importBase(ctx, dir, base))
		must(e.BuildImages(ctx, base, []images.Image{service}, quiet))
	}
	for _, e.Architecture = range processors {
		must(e.BuildImages(ctx, base, []images.Image{service}, func(line string) {
			if line != "waiting until other images are built" {
				t.Errorf("the second build for %s says %q", e.Architecture, line)
			}
		}))
		if list, err := e.PackageList(ctx, "lcforeign", service.Ref); err != nil || string(list) != e.Architecture {
			t.Errorf("the image for %s has the packages of %q: %v", e.Architecture, list, err)
		}
		var saved bytes.Buffer
		must(e.saveOwn(ctx, service.Ref, &saved, quiet))
		open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(saved.Bytes())), nil }
		image, err := tarball.Image(open, nil)
		must(err)
		config, err := image.ConfigFile()
		must(err)
		if refs := refsIn(t, &saved); config.Architecture != e.Architecture || !slices.Equal(refs, []string{service.Ref}) {
			t.Errorf("the archive for %s has %v for %s", e.Architecture, refs, config.Architecture)
		}
	}
}
