package docker

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/images"
	"devctl/internal/clouds/localcloud/localcloudtest"
)

// TestSaveService checks that the archive only contains the service's image, with its name. Podman loads the same
// format from Docker when a store is filled.
func TestSaveService(t *testing.T) {
	e := connect(t)
	set, err := localcloudtest.Set()
	if err != nil {
		t.Fatal(err)
	}
	ref := set.Services[0].Ref
	var archive bytes.Buffer
	var told []string
	if err := e.SaveService(t.Context(), set, ref, &archive, func(line string) { told = append(told, line) }); err != nil {
		t.Fatal(err)
	}
	if last := told[len(told)-1]; !strings.HasPrefix(last, "image of ") || !strings.Contains(last, " MiB, saved in ") {
		t.Errorf("told %q at the end", last)
	}
	if refs, want := refsIn(t, &archive), []string{ref}; !slices.Equal(refs, want) {
		t.Errorf("images in the archive: %v, want %v", refs, want)
	}
}

// TestImageForAnotherProcessor checks that the image of a service is built for the processors of its workers.
func TestImageForAnotherProcessor(t *testing.T) {
	e := connect(t)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte("FROM scratch\nCOPY Dockerfile /\nEXPOSE 5432 53/udp 80/tcp\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	image := named(t, "lctest", "lctest", &images.Build{Context: dir, Dockerfile: filepath.Join(dir, "Dockerfile")})
	t.Cleanup(func() {
		if err := e.RemoveImages(context.Background(), images.ServicesRepository+"lctest*"); err != nil {
			t.Error(err)
		}
	})
	e.Architecture = "arm64"
	if err := e.MakeImage(t.Context(), image, func(string) {}); err != nil {
		t.Fatal(err)
	}
	archive, err := e.ReadLayers(t.Context(), []string{image.Ref}, nil, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	if got := archive.Images; len(got) != 1 || !slices.Equal(got[0].Names, []string{image.Ref}) || !bytes.Contains(got[0].Config, []byte(`"arm64"`)) {
		t.Errorf("images in the archive: %s", got)
	}
	if ports, err := e.ImagePorts(t.Context(), image.Ref); err != nil || !slices.Equal(ports, []int{80, 5432}) {
		t.Errorf("the image exposes %v, %v", ports, err)
	}
	for _, found := range []bool{true, false} {
		if id, err := e.ImageID(t.Context(), image.Ref); (id != "") != found || err != nil {
			t.Errorf("the image for %s is %q, %v", e.Architecture, id, err)
		}
		e.Architecture = "amd64"
	}
}

// refsIn returns the names of the images in an archive.
func refsIn(t *testing.T, archive io.Reader) []string {
	t.Helper()
	var manifest []struct{ RepoTags []string }
	for files := tar.NewReader(archive); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if header.Name != "manifest.json" {
			continue
		}
		if err := json.NewDecoder(files).Decode(&manifest); err != nil {
			t.Fatal(err)
		}
	}
	var refs []string
	for _, image := range manifest {
		refs = append(refs, image.RepoTags...)
	}
	return refs
}
