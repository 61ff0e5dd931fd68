package e2e

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"devctl/internal/base/repairs"
	"devctl/internal/image/imageload"
	"devctl/internal/image/integrity"
	"devctl/internal/image/layers"
	"devctl/test/poll"
	"devctl/test/program"
)

// imageWithFiles returns a packed archive. Each of its layers has one file, whose content is its name.
func imageWithFiles(t *testing.T, ref string, files ...string) io.Reader {
	t.Helper()
	image, contents := layers.Image{Names: []string{ref}}, map[string][]byte{}
	for _, name := range files {
		var layer bytes.Buffer
		w := tar.NewWriter(&layer)
		_ = w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(name))}) // Close reports errors
		_, _ = io.WriteString(w, name)
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		digest := fmt.Sprintf("sha256:%x", sha256.Sum256(layer.Bytes()))
		image.Layers, contents[digest] = append(image.Layers, digest), layer.Bytes()
	}
	digests, _ := json.Marshal(image.Layers)
	image.Config = fmt.Appendf(nil, `{"architecture":%q,"os":"linux","rootfs":{"type":"layers","diff_ids":%s}}`, runtime.GOARCH, digests)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	err := layers.Join(w, []layers.Image{image}, nil, func(digest string) (*io.SectionReader, error) {
		return io.NewSectionReader(bytes.NewReader(contents[digest]), 0, int64(len(contents[digest]))), nil
	})
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return &packed
}

// brokenImages damages the store of a worker's podman as a power cut does, and loads images as servers and clouds do.
func brokenImages(t *testing.T, s *stack) {
	if runtime.GOOS != "linux" {
		t.Skip("it reads the worker's files through /proc")
	}
	s.must(t, "up", "--yes")
	worker := node(t, s.status(t), "worker-1").ID
	const web, shop, old = "localhost/devctl/web:1", "localhost/devctl/shop:1", "localhost/devctl/old:1"
	loader := imageload.Loader{
		Open: func(_ context.Context, ref string) (*http.Response, error) {
			return &http.Response{Body: io.NopCloser(imageWithFiles(t, ref, "base", filepath.Base(ref)))}, nil
		},
		Podman: filepath.Join(s.dir, "worker-podman"), Store: storeOf(t, worker), Repairs: repairs.Book(t.TempDir()),
		Dir: filepath.Join(t.TempDir(), "archives"), Stall: poll.Limit, NoSums: true, Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
	}
	loader.Checked = filepath.Join(t.TempDir(), "checked")
	writePodmanOf(t, worker, loader.Podman)
	load := func(refs ...string) {
		t.Helper()
		for _, ref := range refs {
			if err := loader.Load(t.Context(), ref, ref); err != nil {
				t.Fatal(err)
			}
		}
	}
	sh := func(script string) string {
		t.Helper()
		return strings.TrimSpace(docker(t, "exec", "--workdir="+integrity.OfNode, worker, "sh", "-ec", script))
	}
	load(old)
	sh("echo [] >overlay-images/images.json") // the power failed before podman had listed the image
	load(web, shop)
	for _, damage := range []string{
		"truncate -s 0 overlay/*/diff/base",
		"for file in overlay/*/diff/base overlay/*/diff/web:1; do find ${file%/diff/*} -type f -exec truncate -s 0 {} +; done",
	} {
		before := time.Now()
		sh(damage)
		load(web, shop)
		for _, ref := range []string{web, shop} {
			got := sh(fmt.Sprintf("cat $(podman image mount %[1]s)/*; podman image unmount %[1]s >/dev/null", ref))
			if want := "base" + filepath.Base(ref); got != want {
				t.Errorf("after %s, the files of %s have %q, want %q", damage, ref, got, want)
			}
		}
		if notes := loader.Repairs.Recent(time.Now()); len(notes) != 1 || notes[0].Time.Before(before) {
			t.Errorf("after %s, the repairs are %v", damage, notes)
		}
	}
	sh("podman image rm " + web + " " + shop)
}

// storeOf returns the folder in which this machine sees the store of a node's podman.
func storeOf(t *testing.T, node string) string {
	t.Helper()
	return "/proc/" + strings.TrimSpace(docker(t, "inspect", "--format={{.State.Pid}}", node)) + "/root" + integrity.OfNode
}

// writePodmanOf writes a program that runs podman on a node, and loads archives from this machine.
func writePodmanOf(t *testing.T, node, file string) {
	t.Helper()
	podman := fmt.Sprintf(`#!/bin/sh
[ "$1" != load ] || exec docker exec -i %[1]s podman load <"${3#--input=}"
exec docker exec %[1]s podman "$@"`, node)
	if err := program.Write(file, podman); err != nil {
		t.Fatal(err)
	}
}
