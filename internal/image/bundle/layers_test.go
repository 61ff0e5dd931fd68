package bundle

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/image/layers"
)

// source has images with the same layers, and notes which of them it had to read.
type source struct {
	digests []string
	read    []string
	after   func() // runs after a read
}

func (s *source) ImageLayers(context.Context, string) ([]string, error) { return s.digests, nil }

func (s *source) ReadLayers(_ context.Context, refs []string, stored map[string]bool, _ io.Writer) (*layers.Archive, error) {
	archive := layers.NewArchive()
	archive.Images = []layers.Image{{Names: refs, Config: []byte("{}"), Layers: s.digests}}
	for _, digest := range s.digests {
		if !stored[digest] && !archive.HasLayer(digest) {
			s.read = append(s.read, digest)
			archive.SetLayer(digest, io.NewSectionReader(strings.NewReader(digest), 0, int64(len(digest))))
		}
	}
	if s.after != nil {
		s.after()
	}
	return archive, nil
}

// uploadFrom uploads those of some images that the folder lacks.
func uploadFrom(ctx context.Context, s *Store, folder Location, from Source, refs ...string) error {
	at := func(ref string) Location { return folder.in(api.ImageArchive(ref)) }
	lacking, err := s.Lacking(ctx, refs, at)
	if err != nil || len(lacking) == 0 {
		return err
	}
	_, err = s.UploadLayers(ctx, lacking, at, from, func(string) {})
	return err
}

// TestUploadLayers checks that an interrupted upload leaves no index and continues, that no stored layer is read, and that a
// new access key renews the index.
func TestUploadLayers(t *testing.T) {
	t.Parallel()
	b := serve(t)
	s, _ := b.store(t)
	first, second := fmt.Sprintf("sha256:%064d", 1), fmt.Sprintf("sha256:%064d", 2)
	folder := Location{Region: "test", Bucket: "machines", Key: "services"}
	at := folder.in(name)
	if err := uploadFrom(t.Context(), s, folder, &source{digests: []string{first}}, "base:1"); err != nil {
		t.Fatal(err)
	}

	from := &source{digests: []string{first, second, first}, after: func() { b.refuse = http.MethodPut }}
	err := uploadFrom(t.Context(), s, folder, from, image)
	if found, _ := s.Exists(t.Context(), at); err == nil || found {
		t.Fatalf("the index exists: %v, error: %v", found, err)
	}

	b.refuse = ""
	for _, step := range []struct {
		key     string
		refs    []string
		uploads int
		read    []string
	}{
		{key: "old", refs: []string{image, "worker:1"}, uploads: 3, read: []string{second}},
		{key: "old", refs: []string{image}},
		{key: "old", refs: []string{"migrate:1"}, uploads: 1},
		{key: "new", refs: []string{image}, uploads: 1},
	} {
		before := b.puts
		from := &source{digests: from.digests}
		s.Sign = func(object string) string { return step.key + object }
		if err := uploadFrom(t.Context(), s, folder, from, step.refs...); err != nil || b.puts-before != step.uploads {
			t.Fatalf("%+v: %d uploads: %v", step, b.puts-before, err)
		}
		if !slices.Equal(from.read, step.read) {
			t.Errorf("%+v: it has read %v", step, from.read)
		}
		index, err := layers.ReadIndex(bytes.NewReader(unpacked(t, b.content(t, at.Key))))
		if err != nil || index.Queries[second] != step.key+"services/"+layers.Object(second) {
			t.Errorf("%+v: the index is %+v: %v", step, index, err)
		}
	}
	if got := unpacked(t, b.content(t, at.layer(second).Key)); string(got) != second {
		t.Errorf("the layer contains %q", got)
	}
}

func TestCompressedLayerStaysAsItIs(t *testing.T) {
	t.Parallel()
	b := serve(t)
	s, _ := b.store(t)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	w.Name = "from Docker"
	if _, err := io.WriteString(w, "layer"); err != nil || w.Close() != nil {
		t.Fatal(err)
	}

	digest := "sha256:" + api.HashOf("layer")
	archive := layers.NewArchive()
	archive.Images = []layers.Image{{Names: []string{image}, Layers: []string{digest}}}
	archive.SetLayer(digest, io.NewSectionReader(bytes.NewReader(packed.Bytes()), 0, int64(packed.Len())))
	folder := Location{Region: "test", Bucket: "machines", Key: "services"}
	if err := uploadFrom(t.Context(), s, folder, Whole(archive), image); err != nil {
		t.Fatal(err)
	}

	if got := b.content(t, "services/"+layers.Object(digest)); !bytes.Equal(got, packed.Bytes()) {
		t.Errorf("the bucket has %q", got)
	}
}
