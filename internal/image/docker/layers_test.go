package docker

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"devctl/api"
	"devctl/images"
	"devctl/test/size"
)

type byteCount int

func (n *byteCount) Write(p []byte) (int, error) {
	*n += byteCount(len(p))
	return len(p), nil
}

// TestOnlyNewLayersLeaveDocker reads a large image whose first layers the workers have.
func TestOnlyNewLayersLeaveDocker(t *testing.T) {
	size.Long(t, "Docker compresses a large layer")
	const name, second = "lclarge", 11 << 20 // Docker asks about layers over 10 MiB before it sends them
	e, ctx, dir := connect(t), t.Context(), t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() { must(e.RemoveImages(context.Background(), images.ServicesRepository+name+"*")) })
	for file, length := range map[string]int{"a": second + 2<<20, "b": second, "c": 1} {
		must(os.WriteFile(filepath.Join(dir, file), make([]byte, length), 0o644))
	}
	ref := images.ServicesRepository + name + ":1"
	must(e.buildImage(ctx, ref, images.Build{Context: dir, Inline: "FROM scratch\nCOPY c /first\nCOPY a /\nCOPY b /\nCOPY c /\n"}))
	found, err := e.inspect(ctx, ref)
	must(err)
	containerd, err := e.usesContainerd(ctx)
	must(err)
	for _, step := range []struct{ stored, most int }{{2, 3 * second}, {3, 1 << 20}, {2, second + 1<<20}} {
		stored := map[string]bool{}
		for _, digest := range found.RootFS.Layers[:step.stored] {
			stored[digest] = true
		}
		var read byteCount
		archive, err := e.ReadLayers(ctx, []string{ref}, stored, second, &read)
		must(err)
		if count, _ := archive.Missing(stored); count != 4-step.stored {
			t.Errorf("%+v: %d new layers", step, count)
		}
		if id := "sha256:" + api.HashOf(string(archive.Images[0].Config)); !containerd && (int(read) > step.most || id != found.ID) {
			t.Errorf("%+v: Docker sent %d bytes, and the image is %s, want %s", step, read, id, found.ID)
		}
		must(archive.Close())
	}
	if after, err := e.inspect(ctx, ref); err != nil || len(after.RepoTags) != 1 || len(after.RepoDigests) != len(found.RepoDigests) {
		t.Errorf("the image has the names %v %v: %v", after.RepoTags, after.RepoDigests, err)
	}

	must(e.buildImage(ctx, ref+"-top", images.Build{Context: dir, Inline: "FROM scratch\nCOPY c /first\nCOPY a /\nENV A=b\n"}))
	top, err := e.inspect(ctx, ref+"-top")
	must(err)
	if !containerd && (e.hasLargeTop(ctx, found) || !e.hasLargeTop(ctx, top)) {
		t.Error("only the second image has a large top layer")
	}
}
