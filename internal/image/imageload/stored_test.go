package imageload

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/image/layers"
	"devctl/test/program"
)

const (
	oldWeb = "localhost/devctl-services/web:1"
	newWeb = "localhost/devctl-services/web:2"
)

var baseLayer = "sha256:" + api.HashOf("base")

// withOldWeb returns a node whose podman has oldWeb with one layer, and a bucket whose image has that layer and a config.
func withOldWeb(t *testing.T, config string) *bench {
	b := newBench(t)
	b.loader.Checked = filepath.Join(b.dir, "checked")
	podman := "#!/bin/sh\necho \"$*\" >>" + b.dir + "/calls\n[ \"$*\" != 'image exists " + newWeb + "' ]"
	err := program.Write(b.loader.Podman, podman)
	for name, text := range map[string]string{
		"overlay-layers/layers.json": fmt.Sprintf(`[{"id": "base", "diff-digest": %q}]`, baseLayer),
		"overlay-images/images.json": fmt.Sprintf(`[{"id": %q, "names": [%q], "layer": "base"}]`, api.HashOf("old"), oldWeb),
		"overlay/base/link":          "full",
		"overlay/base/diff/app":      "full",
	} {
		file := filepath.Join(b.dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600))
	}

	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	index := layers.Index{Config: []byte(config), Layers: []string{baseLayer}}
	if err := errors.Join(err, json.NewEncoder(w).Encode(index), w.Close()); err != nil {
		t.Fatal(err)
	}
	b.answer = serve(packed.Bytes(), packed.Bytes())
	return b
}

func TestSameImageOnlyGetsAName(t *testing.T) {
	t.Parallel()
	b := withOldWeb(t, "old")
	if err := b.loader.Load(t.Context(), newWeb, b.url); err != nil {
		t.Fatal(err)
	}
	if calls := b.calls(); !strings.Contains(calls, "image tag "+api.HashOf("old")+" "+newWeb) || strings.Contains(calls, "load") {
		t.Errorf("podman is called:\n%s", calls)
	}
}

// TestBaseIsCheckedOncePerBoot damages a layer, because only that shows whether a load looks at it.
func TestBaseIsCheckedOncePerBoot(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		meanwhile func(b *bench) error
		notices   bool
	}{
		"the next deployment": {meanwhile: func(*bench) error { return nil }},
		"after a reboot":      {meanwhile: func(b *bench) error { return os.Remove(b.loader.Checked) }, notices: true},
		"after a failure of the service": {notices: true, meanwhile: func(b *bench) error {
			_ = b.loader.Load(b.Context(), oldWeb, b.url) // this podman cannot remove the layer
			return nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			b := withOldWeb(t, "new")
			err := b.loader.Load(t.Context(), oldWeb, b.url)
			if err = errors.Join(err, os.Truncate(filepath.Join(b.dir, "overlay/base/link"), 0), tc.meanwhile(b)); err != nil {
				t.Fatal(err)
			}
			b.calls()

			_ = b.loader.Load(t.Context(), newWeb, b.url)
			if calls := b.calls(); strings.Contains(calls, "image rm --force") != tc.notices {
				t.Errorf("podman is called:\n%s", calls)
			}
		})
	}
}
