package bundle

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"devctl/internal/image/layers"
)

// TestUploadLayers checks that an interrupted upload leaves no index and continues, and that a new access key renews the index.
func TestUploadLayers(t *testing.T) {
	t.Parallel()
	b := serve(t)
	s, _ := b.store(t)
	first, second := fmt.Sprintf("sha256:%064d", 1), fmt.Sprintf("sha256:%064d", 2)
	s.Save = func(_ context.Context, _ string, w io.Writer, _ func(string)) error {
		config := fmt.Appendf(nil, `{"rootfs": {"diff_ids": [%q, %q, %[1]q]}}`, first, second)
		return layers.Join(w, []layers.Image{{Config: config, Layers: []string{first, second, first}}}, nil, func(digest string) (*io.SectionReader, error) {
			return io.NewSectionReader(strings.NewReader(digest), 0, int64(len(digest))), nil
		})
	}
	at := Location{Region: "test", Bucket: "machines", Key: "services/" + name}
	uploads := 0
	log := func(string) {
		if uploads++; uploads == 2 {
			b.refuse = http.MethodPut
		}
	}
	err := s.UploadLayers(t.Context(), at, image, log)
	if found, _ := s.Exists(t.Context(), at); err == nil || found {
		t.Fatalf("the index exists: %v, error: %v", found, err)
	}
	b.refuse = ""
	for _, step := range []struct {
		key     string
		uploads int
	}{{"old", 2}, {"old", 0}, {"new", 1}} {
		before := b.puts
		s.Sign = func(object string) string { return step.key + object }
		if err := s.UploadLayers(t.Context(), at, image, log); err != nil || b.puts-before != step.uploads {
			t.Fatalf("%+v: %d uploads: %v", step, b.puts-before, err)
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
