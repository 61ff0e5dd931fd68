package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"devctl/internal/image/bundle"
	"devctl/internal/image/layers"
	"devctl/test/program"
	"devctl/test/size"
)

// TestInstall runs the lines of the guide that install devctl, and uses it in an empty folder. The archive has the
// programs from bin/. Stacks on clouds use those in its folder cloud.
func TestInstall(t *testing.T) {
	size.Long(t, "it compresses all programs")
	guide, err := os.ReadFile("../../docs/guides/install.md")
	if err != nil {
		t.Fatal(err)
	}
	lines := regexp.MustCompile("```sh\n(tar .*\n.*\n)```").FindSubmatch(guide)
	if lines == nil {
		t.Fatal("the guide has no two lines that start with tar")
	}
	own, err := filepath.Abs("../../bin")
	if err != nil {
		t.Fatal(err)
	}
	tiny := filepath.Join(t.TempDir(), "tiny")
	program.Must(t, "env", "GOARCH=arm64", "go", "build", "-buildvcs=false", "-o", tiny, "./testdata/tiny")
	t.Chdir("../..")
	bin, dist := t.TempDir(), filepath.Join(t.TempDir(), "dist")
	for _, name := range cloud {
		link(t, tiny, filepath.Join(bin, armPlatform, name))
	}
	link(t, own, filepath.Join(bin, cloudPlatform))
	if err := run(dist, bin, time.Unix(1e9, 0), []string{cloudPlatform}); err != nil {
		t.Fatal(err)
	}

	home := t.TempDir()
	script := exec.Command("sh", "-euxc", string(lines[1])+`
sha256sum --check SHA256SUMS
dpkg-deb --extract devctl_*_amd64.deb ~/root
diff --recursive ~/root/usr/lib/devctl ~/devctl-linux-amd64
grep '"pkg:npm/preact@[0-9]' ~/devctl-linux-amd64/sbom.cdx.json
mkdir empty
cd empty
~/root/usr/bin/devctl preview --offline
devctl version --client
devctl config check
devctl preview --offline
devctl stack init prod --from aws
devctl -s prod preview --offline
devctl stack init arm --from servers
echo '  devctl:architecture: arm64' >>stacks/Pulumi.arm.yaml
devctl -s arm preview --offline
rm -r ~/devctl-linux-amd64/arm64
devctl -s arm preview --offline 2>&1 | grep "make arm64"
rm ~/devctl-linux-amd64/cloud/etcd
devctl -s prod preview --offline 2>&1 | grep "install devctl again"`)
	script.Dir = dist
	script.Env = []string{"HOME=" + home, "PATH=/usr/bin:/bin", "DEVCTL_NO_DOWNLOADS=1"} // without Go
	output, err := script.CombinedOutput()
	if err != nil {
		t.Fatalf("%v:\n%s", err, output)
	}
	t.Logf("%s", output)
}

func link(t *testing.T, target, path string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.Symlink(target, path)); err != nil {
		t.Fatal(err)
	}
}

// TestSameBytes packs the same programs twice, and an image from two builds. The times of the builds differ, and one Docker
// compresses layers.
func TestSameBytes(t *testing.T) {
	tiny := filepath.Join(t.TempDir(), "tiny")
	program.Build(t, tiny, "./testdata/tiny")
	t.Chdir("../..")
	const platform, image = "darwin/arm64", "localhost/devctl/redis:0123456789ab"
	var archives, debs [2][]byte
	for i := range archives {
		bin := t.TempDir()
		for _, name := range client {
			link(t, tiny, filepath.Join(bin, platform, name))
		}
		for _, name := range local {
			link(t, tiny, filepath.Join(bin, "linux/arm64", name))
		}
		for _, name := range cloud {
			link(t, tiny, filepath.Join(bin, cloudPlatform, name))
		}
		images := filepath.Join(bin, cloudPlatform, "images")
		if err := os.Mkdir(images, 0o755); err != nil {
			t.Fatal(err)
		}
		unpacked, err := unpackImage(images, image, savedImage(t, image, time.Unix(int64(i+1)*1e9, 0), i == 1), time.Unix(1e9, 0))
		if err := errors.Join(err, writeJSON(filepath.Join(images, layers.ManifestFile), []layers.Manifest{unpacked})); err != nil {
			t.Fatal(err)
		}
		if archives[i], err = pack(bin, platform, time.Unix(1e9, 0)); err != nil {
			t.Fatal(err)
		}
		if debs[i], err = packDeb(archives[i], "arm64", time.Unix(1e9, 0)); err != nil {
			t.Fatal(err)
		}
		var copied bytes.Buffer
		if found, err := bundle.CopyShipped(os.DirFS(images), image, &copied); err != nil || !found {
			t.Fatalf("copy the image: %v, %v", found, err)
		}
		if layer := contentOf(t, &copied, unpacked.Layers[0]); !strings.Contains(layer, "redis:!::") || !strings.Contains(layer, "Package: redis-server") {
			t.Errorf("the image has the layer %q", layer)
		}
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(archives[0]))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(contentOf(t, unpacked, "devctl-darwin-arm64/devctld"), "\x7fELF") {
		t.Error("the archive for Macs has no daemon for Linux")
	}
	if !bytes.Equal(archives[0], archives[1]) {
		t.Error("the archives differ")
	}
	if !bytes.Equal(debs[0], debs[1]) {
		t.Error("the Debian packages differ")
	}
}

// savedImage returns an archive like that of `docker save`.
func savedImage(t *testing.T, ref string, built time.Time, compress bool) []byte {
	t.Helper()
	archive := func(files ...string) *bytes.Buffer { // names and contents
		var b bytes.Buffer
		w := tar.NewWriter(&b)
		for i := 0; i < len(files); i += 2 {
			err := w.WriteHeader(&tar.Header{Name: files[i], Size: int64(len(files[i+1])), ModTime: built})
			if _, failed := io.WriteString(w, files[i+1]); errors.Join(err, failed) != nil {
				t.Fatal(err, failed)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		return &b
	}
	layer := archive("etc/shadow", fmt.Sprintf("redis:!:%d::::::\n", built.Unix()/86400),
		"var/lib/dpkg/status", "Package: redis-server\nArchitecture: amd64\nVersion: 5:7.0.15-1\n\n")
	digest := sha256.Sum256(layer.Bytes())
	if compress {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		if _, err := layer.WriteTo(w); errors.Join(err, w.Close()) != nil {
			t.Fatal(err)
		}
		layer = &packed
	}
	config := fmt.Sprintf(`{"os": "linux", "architecture": "amd64", "created": %q, "config": {"Image": "%d", "User": "redis"}, "rootfs": {"type": "layers", "diff_ids": ["sha256:%x"]}}`,
		built.Format(time.RFC3339), built.Unix(), digest)
	manifest, err := json.Marshal([]layers.Manifest{{Config: "config", RepoTags: []string{ref}, Layers: []string{"layer"}}})
	if err != nil {
		t.Fatal(err)
	}
	return archive("config", config, "layer", layer.String(), layers.ManifestFile, string(manifest)).Bytes()
}

func contentOf(t *testing.T, archive io.Reader, name string) string {
	t.Helper()
	for r := tar.NewReader(archive); ; {
		header, err := r.Next()
		if err != nil {
			t.Fatalf("look for %s: %v", name, err)
		}
		if header.Name == name {
			data, err := io.ReadAll(r)
			if err != nil {
				t.Fatal(err)
			}
			return string(data)
		}
	}
}
