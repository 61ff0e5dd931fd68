package bundlestore_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/image/bundle"
	"devctl/internal/image/bundlestore"
	"devctl/internal/image/layers"
)

const (
	web1  = "localhost/devctl-services/web:1"
	web2  = "localhost/devctl-services/web:2"
	etcd  = "localhost/devctl/etcd:1"
	proxy = "localhost/devctl/haproxy:1"
)

func quiet(string) {}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// save writes an image with a shared layer, and one of its own.
func save(_ context.Context, image string, w io.Writer, _ func(string)) error {
	base, top := "sha256:"+api.HashOf("base"), "sha256:"+api.HashOf(image)
	contents := map[string]string{base: "base", top: image}
	config := fmt.Appendf(nil, `{"rootfs":{"diff_ids":[%q,%q]}}`, base, top)
	all := []layers.Image{{Names: []string{image}, Config: config, Layers: []string{base, top}}}
	return layers.Join(w, all, nil, func(digest string) (*io.SectionReader, error) {
		return io.NewSectionReader(strings.NewReader(contents[digest]), 0, int64(len(contents[digest]))), nil
	})
}

func bundles(c bundle.Client) *bundle.Store {
	open := func(context.Context, api.Platform, string) (bundle.Client, error) { return c, nil }
	return &bundle.Store{Buckets: open}
}

func at(image string) bundle.Location {
	if strings.Contains(image, "services") {
		return bundle.Location{Key: "services/" + api.ImageArchive(image)}
	}
	return bundle.Location{Key: "images/" + api.ImageArchive(image)}
}

func upload(t *testing.T, c bundle.Client, image string) error {
	archive, err := layers.Split(func(w io.Writer) error { return save(t.Context(), image, w, quiet) })
	must(t, err)
	_, err = bundles(c).UploadLayers(t.Context(), []string{image}, at, bundle.Whole(archive), quiet)
	return err
}

func wantImage(t *testing.T, c bundle.Client, image string) {
	t.Helper()
	var got, want bytes.Buffer
	must(t, save(t.Context(), image, &want, quiet))
	must(t, bundles(c).Download(t.Context(), at(image), &got))
	if !bytes.Equal(got.Bytes(), want.Bytes()) {
		t.Errorf("%s has changed", image)
	}
}

func files(dir bundlestore.Dir) []string {
	indexes, _ := filepath.Glob(string(dir) + "/*/*.gz*")
	parts, _ := filepath.Glob(string(dir) + "/*/layers/*")
	return append(indexes, parts...)
}

func node(t *testing.T, peers ...string) bundlestore.Depot {
	return bundlestore.Depot{Own: bundlestore.Dir(t.TempDir()), Peers: peers, Transport: http.DefaultTransport}
}

func serve(t *testing.T, h http.Handler) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

func away(t *testing.T) string {
	return serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
}

func TestServerThatWasAwayCatchesUp(t *testing.T) {
	t.Parallel()
	second := bundlestore.Dir(t.TempDir())
	peers := []string{away(t), serve(t, second)}
	must(t, upload(t, node(t, peers...), web1))
	wantImage(t, second, web1)

	third := node(t, peers...)
	if found, err := third.Exists(t.Context(), at(web1).Key); !found {
		t.Errorf("it does not find the image of its peer: %v", err)
	}
	wantImage(t, third, web1)
	must(t, third.Keep(t.Context(), []string{web1}))
	wantImage(t, third.Own, web1)
}

func TestUploadNeedsSecondCopy(t *testing.T) {
	t.Parallel()
	d := node(t, away(t))
	if err := upload(t, d, web1); err == nil || len(files(d.Own)) > 0 {
		t.Errorf("got %v, and the files %v", err, files(d.Own))
	}
}

func TestBadUploads(t *testing.T) {
	t.Parallel()
	dir := bundlestore.Dir(t.TempDir())
	for key, content := range map[string]string{"services/web-1.tar.gz": "who", "other/web-1.tar.gz": "whole"} {
		err := dir.Put(t.Context(), key, nil, strings.NewReader(content), 5, api.HashOf("whole"))
		if err == nil || len(files(dir)) > 0 {
			t.Errorf("%s: got %v, and the files %v", key, err, files(dir))
		}
	}
}

func TestOldImagesGo(t *testing.T) {
	t.Parallel()
	d := node(t)
	for _, image := range []string{web1, web2, etcd} {
		must(t, upload(t, d, image))
	}
	for _, step := range []struct {
		age  time.Duration
		left int
	}{{23 * time.Hour, 8}, {25 * time.Hour, 6}} {
		for _, file := range files(d.Own) {
			must(t, os.Chtimes(file, time.Time{}, time.Now().Add(-step.age)))
		}
		must(t, d.Keep(t.Context(), []string{web2}))
		if left := files(d.Own); len(left) != step.left {
			t.Errorf("after %s: got %v, want %d files", step.age, left, step.left)
		}
		wantImage(t, d, web2)
		wantImage(t, d, etcd)
	}
}

func TestSend(t *testing.T) {
	t.Parallel()
	s := bundlestore.Sender{Cache: bundlestore.Dir(t.TempDir()), To: bundlestore.Dir(t.TempDir() + "/a depot")}
	s.Save = func(ctx context.Context, images []string, into *layers.Archive, _ func(string)) error {
		for _, image := range slices.Backward(images) { // Docker keeps no order
			must(t, into.Add(func(w io.Writer) error { return save(ctx, image, w, quiet) }))
		}
		return nil
	}
	send := func(limit int64) (sentFiles int, err error) {
		var sent bytes.Buffer
		run := func(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error {
			cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
			if cmd.Stdout = stdout; stdin != nil {
				cmd.Stdin = io.TeeReader(io.LimitReader(stdin, limit), &sent)
			}
			return cmd.Run()
		}
		err = s.Send(t.Context(), run, []string{etcd, proxy}, quiet)
		return strings.Count(sent.String(), "ustar"), err
	}
	const insideFirstFile = 520
	if _, err := send(insideFirstFile); err == nil || len(files(s.To)) > 0 {
		t.Fatalf("after a lost connection: got %v, and the files %v", err, files(s.To))
	}
	s.Save = nil // the cache has them
	for _, want := range []int{5, 0} {
		if got, err := send(1 << 20); err != nil || got != want {
			t.Errorf("sent %d files, want %d: %v", got, want, err)
		}
	}
	wantImage(t, s.To, etcd)
	wantImage(t, s.To, proxy)
}
