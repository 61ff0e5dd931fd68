package imageload

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"devctl/api"
	"devctl/internal/image/layers"
)

// layerOf writes a layer. An entry is a file, a "folder/", a "link -> target" or a "hard link = target".
func layerOf(entries ...string) []byte {
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	for _, entry := range entries {
		header := tar.Header{Name: entry, Mode: 0o644}
		if name, target, found := strings.Cut(entry, " -> "); found {
			header = tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: target}
		} else if name, target, found := strings.Cut(entry, " = "); found {
			header = tar.Header{Typeflag: tar.TypeLink, Name: name, Linkname: target}
		}
		if err := w.WriteHeader(&header); err != nil {
			panic(err)
		}
	}
	_ = w.Close() // memory cannot fail
	return layer.Bytes()
}

func gzipped(data []byte) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(data) // memory cannot fail
	_ = w.Close()
	return packed.Bytes()
}

func sectionOf(data []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data)))
}

func TestEntriesOfLayers(t *testing.T) {
	t.Parallel()
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}

	for entries, inside := range map[string]bool{
		"./, ./etc/, ./etc/hosts, /usr/bin/env":                   true,
		"var/run -> /run, lib64/ld -> ../lib/ld, up -> ..":        true,
		"bin/gunzip, bin/uncompress = bin/gunzip":                 true,
		"usr/lib/, lib -> usr/lib, lib/libc.so":                   true,
		"etc/.wh.motd, var/cache/.wh..wh..opq, dots..in..a..name": true,

		"../etc/passwd":                           false,
		"app/../../etc/passwd":                    false,
		". -> /etc, passwd":                       false,
		"/ -> /etc":                               false,
		".":                                       false,
		"out -> /etc, out/passwd":                 false,
		"./out -> ../.., /out//./etc/passwd":      false,
		"out -> /etc, in -> out, in/passwd":       false,
		"in -> app, in/out -> /etc, app/out/x":    false,
		"out -> app, out -> /etc, out/passwd":     false,
		"out -> /etc, copy = out, copy/passwd":    false,
		"a/l -> d, a, a/, a/l/out -> /, a/d -> e": false,
		"shadow = ../../etc/shadow":               false,
		"out -> /etc, shadow = out/shadow":        false,
		"one -> other, other -> one, one/forever": false,
		".wh...": false,
	} {
		plain := layerOf(strings.Split(entries, ", ")...)
		forms := map[string][]byte{"tar": plain, "gzip": gzipped(plain), "zstd": encoder.EncodeAll(plain, nil)}
		for form, layer := range forms {
			if err := checkLayer(sectionOf(layer)); inside && err != nil || !inside && !errors.Is(err, errOutside) {
				t.Errorf("%s, as %s: got %v", entries, form, err)
			}
		}
	}
}

func TestLayersThatPodmanReadsDifferently(t *testing.T) {
	t.Parallel()
	for name, layer := range map[string][]byte{
		"compressed twice":       gzipped(gzipped(layerOf("file"))),
		"a name that is bzip2's": layerOf("BZh91AY"),
		"a skipped frame":        layerOf("P\x2a\x4d\x18"),
		"no archive":             []byte("text"),
	} {
		if checkLayer(sectionOf(layer)) == nil {
			t.Errorf("%s: it passed", name)
		}
	}
}

// TestPodmanGetsNoCraftedLayer has an operator who uploads such a layer in both forms of an image.
func TestPodmanGetsNoCraftedLayer(t *testing.T) {
	t.Parallel()
	layer := layerOf("out -> /etc", "out/passwd")
	digest := "sha256:" + api.HashOf(string(layer))
	crafted := layers.Image{Config: fmt.Appendf(nil, `{"rootfs": {"diff_ids": [%q]}}`, digest), Layers: []string{digest}}

	var index, whole bytes.Buffer
	open := func(string) (*io.SectionReader, error) { return sectionOf(layer), nil }
	err := errors.Join(
		json.NewEncoder(&index).Encode(layers.Index{Image: crafted}),
		layers.Join(&whole, []layers.Image{crafted}, nil, open),
	)
	if err != nil {
		t.Fatal(err)
	}

	for form, first := range map[string][]byte{"index": index.Bytes(), "archive": whole.Bytes()} {
		b := newBench(t)
		b.loader.NoSums = true
		b.loader.Open = func(_ context.Context, url string) (*http.Response, error) {
			object := first
			if strings.HasSuffix(url, layers.Object(digest)) {
				object = layer
			}
			return &http.Response{Body: io.NopCloser(bytes.NewReader(gzipped(object)))}, nil
		}

		err := b.loader.Load(t.Context(), newWeb, b.url)
		if calls := b.calls(); !errors.Is(err, errOutside) || strings.Contains(calls, "load") {
			t.Errorf("%s: got %v after\n%s", form, err, calls)
		}
	}
}
