package bundlestore

import (
	"archive/tar"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/image/bundle"
	"devctl/internal/image/layers"
)

// Run runs a program on a server.
type Run = func(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error

// Sender gives devctl's own images to servers, which need no controller for that.
type Sender struct {
	// Cache is on this machine. With it, each image is saved and compressed once for all servers and stacks.
	Cache Dir
	// To is on the servers.
	To Dir
	// Save adds images to an archive. It builds what is missing.
	Save func(ctx context.Context, images []string, into *layers.Archive, log func(string)) error

	packing sync.Mutex
}

// Scripts for a server. $1 is its Dir, and keys follow.
const (
	// listMissing prints the keys that the server lacks, and marks the others as needed.
	listMissing = `mkdir -p "$1"; chmod 700 "$1"; cd "$1"; shift
for key; do if [ -e "$key" ]; then touch "$key"; else echo "$key"; fi; done`
	// unpack only moves complete files to their places.
	unpack = `cd "$1"; shift; new=$(mktemp -d .new-XXXXXX); trap 'rm -rf "$new"' EXIT
tar -xmf - -C "$new"
for key; do mkdir -p "${key%/*}"; sync "$new/$key"; mv "$new/$key" "$key"; done`
)

// Send sends the layers that a server lacks. After an interruption, it continues with the same image.
func (s *Sender) Send(ctx context.Context, run Run, images []string, log func(string)) error {
	if err := s.Pack(ctx, images, log); err != nil {
		return fmt.Errorf("pack devctl's images: %w", err)
	}
	parts := make([][]string, len(images))
	for i, image := range images {
		keys, err := s.Cache.layersOf(indexKey(image))
		if err != nil {
			return err
		}
		parts[i] = append(keys, indexKey(image))
	}
	var answer strings.Builder
	if err := run(ctx, nil, &answer, s.command(listMissing, slices.Concat(parts...))...); err != nil {
		return fmt.Errorf("list the images: %w", err)
	}
	missing := map[string]bool{}
	for key := range strings.FieldsSeq(answer.String()) {
		missing[key] = true
	}
	for i, image := range images {
		var keys []string
		for _, key := range parts[i] {
			if missing[key] {
				keys, missing[key] = append(keys, key), false
			}
		}
		if err := s.send(ctx, run, image, keys, log); err != nil {
			return fmt.Errorf("send image %s: %w", image, err)
		}
	}
	return s.Cache.prune()
}

func (s *Sender) command(script string, keys []string) []string {
	return append([]string{"sh", "-euc", script, "images", string(s.To)}, keys...)
}

// Uncached returns those of some images that Pack would have to save.
func (s *Sender) Uncached(ctx context.Context, images []string) []string {
	return lists.Filter(images, func(image string) bool {
		found, _ := s.Cache.Exists(ctx, indexKey(image)) // writing reports a broken cache
		return !found
	})
}

// Pack puts images into the cache. It needs no server, so it can run long before Send.
func (s *Sender) Pack(ctx context.Context, images []string, log func(string)) error {
	s.packing.Lock()
	defer s.packing.Unlock()
	missing := s.Uncached(ctx, images)
	if len(missing) == 0 {
		return nil
	}
	log("packing devctl's images on this machine: " + strings.Join(lists.Map(missing, layers.Title), ", "))
	archive := layers.NewArchive()
	defer archive.Close()
	if err := s.Save(ctx, missing, archive, log); err != nil {
		return err
	}
	cache := bundle.Store{
		Buckets: func(context.Context, api.Platform, string) (bundle.Client, error) { return s.Cache, nil },
	}
	at := func(ref string) bundle.Location { return bundle.Location{Key: indexKey(ref)} }
	_, err := cache.UploadLayers(ctx, missing, at, bundle.Whole(archive), func(string) {})
	return cmp.Or(err, ctx.Err())
}

func (s *Sender) send(ctx context.Context, run Run, image string, keys []string, log func(string)) error {
	if len(keys) == 0 {
		return nil
	}
	action := "receiving the image of " + layers.Title(image)
	log(action)
	r, w := io.Pipe()
	defer r.Close()
	go func() { w.CloseWithError(s.writeTar(ctx, io.MultiWriter(w, layers.NewMeter(action, 0, log)), keys)) }()
	return run(ctx, r, io.Discard, s.command(unpack, keys)...)
}

func (s *Sender) writeTar(ctx context.Context, w io.Writer, keys []string) error {
	archive := tar.NewWriter(w)
	for _, key := range keys {
		file, err := s.Cache.Open(ctx, key)
		if err != nil {
			return err
		}
		if err = archive.WriteHeader(&tar.Header{Name: key, Mode: 0o600, Size: file.ContentLength}); err == nil {
			_, err = io.Copy(archive, file.Body)
		}
		_ = file.Body.Close() // it was only read
		if err != nil {
			return err
		}
	}
	return archive.Close()
}
