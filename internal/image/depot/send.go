package depot

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"devctl/api"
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
	// Save is as in a bundle.Store.
	Save func(ctx context.Context, image string, w io.Writer, log func(string)) error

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
	parts := make([][]string, len(images))
	for i, image := range images {
		var err error
		if parts[i], err = s.pack(ctx, image, log); err != nil {
			return err
		}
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

// pack puts an image into the cache. It returns the keys of its layers, and then that of its index.
func (s *Sender) pack(ctx context.Context, image string, log func(string)) ([]string, error) {
	s.packing.Lock()
	defer s.packing.Unlock()
	bundles := bundle.Store{
		Buckets: func(context.Context, api.Platform, string) (bundle.Client, error) { return s.Cache, nil },
		Save: func(ctx context.Context, image string, w io.Writer, _ func(string)) error {
			log("packing image " + image)
			return s.Save(ctx, image, w, log)
		},
	}
	index := indexKey(image)
	if err := bundles.UploadLayers(ctx, bundle.Location{Key: index}, image, func(string) {}); err != nil {
		return nil, err
	}
	keys, err := s.Cache.layersOf(index)
	return append(keys, index), err
}

func (s *Sender) send(ctx context.Context, run Run, image string, keys []string, log func(string)) error {
	if len(keys) == 0 {
		return nil
	}
	action := "sending image " + image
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
