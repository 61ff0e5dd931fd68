// Package registrytest runs a real registry on loopback.
package registrytest

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"devctl/test/poll"
	"devctl/test/program"
)

// Start starts an empty registry. It stops when the test ends, at the latest.
func Start(t *testing.T) (address string, stop func()) {
	t.Helper()
	config := filepath.Join(t.TempDir(), "config.yml")
	const text = `{version: 0.1, http: {addr: "127.0.0.1:0"}, log: {accesslog: {disabled: true}}, storage: {inmemory: {}}}`
	check(t, os.WriteFile(config, []byte(text), 0o600))
	cmd := program.Start(t, "docker-registry", "serve", config)
	poll.Until(t, "the registry listens", func() error {
		log, err := os.ReadFile(cmd.Stderr.(*os.File).Name())
		if address = string(regexp.MustCompile(`127\.0\.0\.1:[1-9]\d+`).Find(log)); address == "" {
			return errors.Join(err, fmt.Errorf("it says: %s", log))
		}
		return nil
	})
	return address, func() { program.Kill(cmd) }
}

// Push gives a tag to images for amd64 and arm64. They expose port 5432, and their file /version contains "VERSION ARCHITECTURE".
func Push(t *testing.T, tag, version string) {
	t.Helper()
	index := mutate.IndexMediaType(empty.Index, types.DockerManifestList)
	for _, architecture := range []string{"amd64", "arm64"} {
		config := &v1.ConfigFile{OS: "linux", Architecture: architecture, RootFS: v1.RootFS{Type: "layers"}, Author: tag}
		config.Config.ExposedPorts = map[string]struct{}{"5432/tcp": {}}
		image, err := mutate.ConfigFile(empty.Image, config)
		check(t, err)
		image, err = mutate.AppendLayers(image, layer(t, version+" "+architecture))
		check(t, err)
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Platform: config.Platform()})
	}
	ref, err := name.ParseReference(tag)
	check(t, err)
	check(t, remote.WriteIndex(ref, index, remote.WithContext(t.Context())))
}

func layer(t *testing.T, version string) v1.Layer {
	var files bytes.Buffer
	w := tar.NewWriter(&files)
	check(t, w.WriteHeader(&tar.Header{Name: "version", Mode: 0o644, Size: int64(len(version))}))
	_, err := io.WriteString(w, version)
	check(t, errors.Join(err, w.Close()))
	out, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil })
	check(t, err)
	return out
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
