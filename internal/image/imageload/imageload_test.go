package imageload

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/repairs"
	"devctl/internal/image/layers"
	"devctl/test/program"

	"github.com/google/go-cmp/cmp"
)

const image = "localhost/devctl/redis:2"

// fake is a podman whose store is a folder. It loads the images whose names are lines in the archive. It does not
// remove an image that is in use.
const fake = `#!/bin/sh
cd "$(dirname "$0")" && mkdir -p store && echo "$*" >>calls
case "$1 $2" in
"image exists") test -e "store/$(basename "$3")" ;;
"load --quiet") if [ -e store/large:1 ]; then echo "no space left on device" >&2; exit 125; fi; grep -a '^localhost' "${3#--input=}" | while read -r ref; do : >"store/$(basename "$ref")"; done ;;
"image ls") for tag in $(ls -r store); do echo "localhost/devctl/$tag"; done ;;
"image rm") if [ "$(basename "$3")" = redis:0 ]; then echo "image is in use by a container" >&2; exit 2; fi; rm "store/$(basename "$3")" ;;
*) echo "unknown command" >&2; exit 125 ;;
esac
`

// bench is a node with a fake podman, and a bucket.
type bench struct {
	*testing.T
	dir    string
	loader Loader
	url    string // of the archive
	told   bytes.Buffer
	answer http.HandlerFunc
}

// archive returns an archive that is large enough to arrive in more than one piece.
func archive(refs ...string) []byte {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.NoCompression)
	if err != nil {
		panic(err)
	}
	_, _ = io.WriteString(w, strings.Repeat("layer\n", 1<<18)+strings.Join(refs, "\n")+"\n") // memory cannot fail
	_ = w.Close()
	return packed.Bytes()
}

// serve responds with an archive, and with the hash of hashed.
func serve(data, hashed []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		sum := sha256.Sum256(hashed)
		w.Header().Set("X-Amz-Meta-Sha256", hex.EncodeToString(sum[:]))
		_, _ = w.Write(data)
	}
}

func newBench(t *testing.T) *bench {
	t.Helper()
	b := &bench{T: t, dir: t.TempDir(), answer: serve(archive(image), archive(image))}
	if err := program.Write(filepath.Join(b.dir, "podman"), fake); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/images/redis-2.tar.gz" {
			t.Errorf("%s is asked for", r.URL.Path)
		}
		b.answer(w, r)
	}))
	t.Cleanup(server.Close)
	b.url = server.URL + "/images/redis-2.tar.gz"
	b.loader = Loader{
		Open: func(ctx context.Context, url string) (*http.Response, error) {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
			if err != nil {
				return nil, err
			}
			resp, err := http.DefaultClient.Do(req)
			if err == nil && resp.StatusCode != http.StatusOK {
				_ = resp.Body.Close()
				err = fmt.Errorf("answer %d", resp.StatusCode)
			}
			return resp, err
		},
		Podman: filepath.Join(b.dir, "podman"), Dir: filepath.Join(b.dir, "archives"), Stall: time.Minute,
		Store: b.dir, Repairs: repairs.Book(filepath.Join(b.dir, "repairs")),
		Log: slog.New(slog.NewTextHandler(&b.told, nil)),
	}
	return b
}

// calls returns podman's calls since the last time.
func (b *bench) calls() string {
	file := filepath.Join(b.dir, "calls")
	text, err := os.ReadFile(file)
	if err != nil {
		b.Fatal(err)
	}
	if err := os.Remove(file); err != nil {
		b.Fatal(err)
	}
	return strings.ReplaceAll(string(text), b.dir, "")
}

// clean checks that no archive is left on the disk.
func (b *bench) clean() {
	b.Helper()
	if left, err := os.ReadDir(b.loader.Dir); err != nil || len(left) > 0 {
		b.Errorf("left in the folder for archives: %v, %v", left, err)
	}
}

func TestLoadOnce(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	if err := b.loader.Load(t.Context(), image, b.url); err != nil {
		t.Fatal(err)
	}
	want := "image exists " + image + "\nload --quiet --input=/archives/redis-2.tar\nimage exists " + image +
		"\nimage ls --sort=created --filter=reference=localhost/devctl/redis --format={{.Repository}}:{{.Tag}}\n"
	if diff := cmp.Diff(want, b.calls()); diff != "" {
		t.Errorf("podman is called (-want +got):\n%s", diff)
	}
	for _, told := range []string{"fetching of=", "msg=loading", "msg=unpacking", `msg="writing to the disk"`, "msg=loaded"} {
		if !strings.Contains(b.told.String(), told) {
			t.Errorf("told nothing with %q:\n%s", told, b.told.String())
		}
	}
	b.clean()
	b.answer = func(http.ResponseWriter, *http.Request) { t.Error("it downloads an image that the node has") }
	if err := b.loader.Load(t.Context(), image, b.url); err != nil {
		t.Error(err)
	}
	if got := b.calls(); got != "image exists "+image+"\n" {
		t.Errorf("podman is called:\n%s", got)
	}
}

func TestProgress(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	moved := 0
	w := b.loader.progress(8<<20, func() { moved++ })
	for range 8 {
		if n, err := w.Write(make([]byte, 1<<20)); n != 1<<20 || err != nil {
			t.Fatal(n, err)
		}
	}
	var got []string
	for line := range strings.Lines(b.told.String()) {
		_, fields, _ := strings.Cut(strings.TrimSpace(line), "msg=")
		got = append(got, fields)
	}
	want := []string{`fetching of="8 MiB"`, `fetching done="2 MiB" of="8 MiB"`, `fetching done="4 MiB" of="8 MiB"`, `fetching done="6 MiB" of="8 MiB"`}
	if diff := cmp.Diff(want, got); diff != "" || moved != 8 {
		t.Errorf("moved %d times, told (-want +got):\n%s", moved, diff)
	}
}

// TestOldImagesGo checks that only the wanted images, the newest other one, running ones and those of other services stay.
func TestOldImagesGo(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	all := archive("localhost/devctl/redis:0", "localhost/devctl/redis:1", "localhost/devctl/redis:11", image, "localhost/devctl/redis:3",
		"localhost/devctl/redis:-5", "localhost/devctl/alias:3")
	b.loader.Units = filepath.Join(b.dir, "*.service")
	if err := os.WriteFile(filepath.Join(b.dir, "other.service"), []byte("Environment=DEVCTL_IMAGE=localhost/devctl/redis:-5\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	b.answer = serve(all, all)
	if err := b.loader.Load(t.Context(), image, b.url); err != nil {
		t.Fatal(err)
	}
	left, err := filepath.Glob(filepath.Join(b.dir, "store", "*"))
	if err != nil {
		t.Fatal(err)
	}
	for i := range left {
		left[i] = filepath.Base(left[i])
	}
	if diff := cmp.Diff([]string{"alias:3", "redis:-5", "redis:0", "redis:2", "redis:3"}, left); diff != "" {
		t.Errorf("images (-want +got):\n%s", diff)
	}
	if !strings.Contains(b.told.String(), "in use by a container") {
		t.Errorf("it does not report the image that stays:\n%s", b.told.String())
	}
}

// TestServicesKeepTheirName has an operator who gives the image of a service the name of Redis too.
func TestServicesKeepTheirName(t *testing.T) {
	t.Parallel()
	const service = "localhost/devctl-services/web:1"
	forged := layers.Image{Names: []string{service, image}, Config: []byte("{}")}
	for name, write := range map[string]func(io.Writer) error{
		"index":   func(w io.Writer) error { return json.NewEncoder(w).Encode(layers.Index{Image: forged}) },
		"archive": func(w io.Writer) error { return layers.Join(w, []layers.Image{forged, forged}, nil, nil) },
	} {
		b := newBench(t)
		const podman = `#!/bin/sh
case "$1 $2" in
"image exists") test -e "$0.loaded" ;;
"load --quiet") tar -xOf "${3#--input=}" manifest.json >"$0.loaded" ;;
esac`
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		if err := errors.Join(write(w), w.Close(), program.Write(b.loader.Podman, podman)); err != nil {
			t.Fatal(err)
		}
		b.answer = serve(packed.Bytes(), packed.Bytes())
		err := b.loader.Load(t.Context(), service, b.url)
		if loaded, _ := os.ReadFile(b.loader.Podman + ".loaded"); err != nil || !bytes.Contains(loaded, []byte(service)) || bytes.Contains(loaded, []byte(image)) {
			t.Errorf("%s: podman has loaded %s, %v", name, loaded, err)
		}
	}
}

// TestArchiveLocksItsBase has a podman that only loads while other units would have to wait.
func TestArchiveLocksItsBase(t *testing.T) {
	b := newBench(t)
	base := fmt.Sprintf("sha256:%064d", 1)
	podman := fmt.Sprintf(`#!/bin/sh
case "$1 $2" in
"image exists") test -e "$0.loaded" ;;
"load --quiet") flock --nonblock %s/%s.lock true; test $? = 1 && touch "$0.loaded" ;;
esac`, b.loader.Dir, api.HashOf(base))
	one := layers.Image{Config: fmt.Appendf(nil, `{"rootfs": {"diff_ids": [%q]}}`, base), Layers: []string{base}}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	err := layers.Join(w, []layers.Image{one}, map[string]bool{base: true}, nil)
	if err := errors.Join(err, w.Close(), program.Write(b.loader.Podman, podman)); err != nil {
		t.Fatal(err)
	}
	b.answer = serve(packed.Bytes(), packed.Bytes())
	if err := b.loader.Load(t.Context(), image, b.url); err != nil {
		t.Error(err)
	}
	b.clean()
}

// TestFullDisk has images of services that no longer run on the node.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.loader.Units = filepath.Join(b.dir, "*.service")
	if err := errors.Join(os.Mkdir(filepath.Join(b.dir, "store"), 0o700),
		os.WriteFile(filepath.Join(b.dir, "store", "large:1"), nil, 0o600), os.WriteFile(filepath.Join(b.dir, "store", "needed:1"), nil, 0o600),
		os.WriteFile(filepath.Join(b.dir, "other.service"), []byte("DEVCTL_IMAGE=localhost/devctl/needed:1"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := b.loader.Load(t.Context(), image, b.url); err == nil || !strings.Contains(err.Error(), "no space") {
		t.Fatalf("the first attempt: %v", err)
	}
	if err := b.loader.Load(t.Context(), image, b.url); err != nil {
		t.Errorf("the second attempt: %v", err)
	}
	if _, err := os.Stat(filepath.Join(b.dir, "store", "needed:1")); err != nil {
		t.Error(err)
	}
}

func TestErrors(t *testing.T) {
	t.Parallel()
	whole := archive(image)
	for want, answer := range map[string]http.HandlerFunc{
		"fetch redis-2.tar.gz: answer 403":               func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) },
		"fetch redis-2.tar.gz: its SHA-256 is missing":   func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(whole) },
		"fetch redis-2.tar.gz: its SHA-256 is ":          serve(archive("another"), whole),
		"redis-2.tar.gz does not contain image " + image: serve(archive("localhost/devctl/etcd:1"), archive("localhost/devctl/etcd:1")),
		"fetch redis-2.tar.gz: unexpected EOF": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Length", "1000000000")
			serve(whole, whole)(w, r)
		},
		"fetch redis-2.tar.gz: the download stalled": func(w http.ResponseWriter, r *http.Request) {
			serve(whole[:1000], whole)(w, r)
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			b.answer = answer
			if strings.HasSuffix(want, "stalled") {
				b.loader.Stall = time.Second
			}
			err := b.loader.Load(t.Context(), image, b.url)
			if err == nil || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("error = %v, want %s", err, want)
			}
			b.clean()
			// A failed load may be tried again.
			b.answer, b.loader.Stall = serve(whole, whole), time.Minute
			if err := b.loader.Load(t.Context(), image, b.url); err != nil {
				t.Errorf("the second time: %v", err)
			}
		})
	}
}

// TestPodmanFails checks that an error of podman does not mean that the image is missing.
func TestPodmanFails(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	broken := "#!/bin/sh\necho 'cannot open the store' >&2\nexit 125\n"
	if err := program.Write(b.loader.Podman, broken); err != nil {
		t.Fatal(err)
	}
	b.answer = func(http.ResponseWriter, *http.Request) { t.Error("the bucket is asked") }
	err := b.loader.Load(t.Context(), image, b.url)
	if want := "run `podman image exists " + image + "`: podman: exit status 125: cannot open the store"; err == nil || err.Error() != want {
		t.Errorf("error = %v, want %s", err, want)
	}
}

// TestTwoUnitsLoadOneImage starts a second load during the first. It is not parallel, because a process that another test starts
// could keep the new podman script open.
func TestTwoUnitsLoadOneImage(t *testing.T) {
	b := newBench(t)
	first := b.loader
	first.Open = func(ctx context.Context, url string) (*http.Response, error) {
		if err := b.loader.Load(ctx, image, url); err == nil || !strings.Contains(err.Error(), "another unit is loading it") {
			t.Errorf("the second load: %v", err)
		}
		return b.loader.Open(ctx, url)
	}
	if err := first.Load(t.Context(), image, b.url); err != nil {
		t.Error(err)
	}
	b.clean()
}
