package bundle

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"

	"github.com/klauspost/compress/gzip"

	"devctl/internal/image/layers"
)

// UploadLayers is Upload for nodes that can read a layers.Index. It only uploads the layers that the bucket does not have. The
// index comes last, so nodes never see an incomplete image.
func (s *Store) UploadLayers(ctx context.Context, at Location, image string, log func(string)) error {
	if found, err := s.keep(ctx, at); err != nil || found {
		return err
	}
	archive, err := layers.Split(func(w io.Writer) error { return s.Save(ctx, image, w, log) })
	if err != nil {
		return fmt.Errorf("create image bundle of %s: %w", image, err)
	}
	defer archive.Close()
	named := func(line string) { log("image of " + layers.Title(image) + ": " + line) }
	return s.UploadFrom(ctx, at, archive, archive.Images[0], named)
}

// UploadFrom is UploadLayers for an image in an archive.
func (s *Store) UploadFrom(ctx context.Context, at Location, archive *layers.Archive, image layers.Image,
	log func(string)) error {
	for _, digest := range image.Layers {
		found, err := s.Exists(ctx, at.layer(digest))
		if err == nil && !found {
			err = s.putCompressed(ctx, at.layer(digest), archive.Layer(digest), log)
		}
		if err != nil {
			return err
		}
	}
	return s.putIndex(ctx, at, image)
}

// layer returns the location of a layer of the image at l.
func (l Location) layer(digest string) Location {
	l.Key = path.Join(path.Dir(l.Key), layers.Object(digest))
	return l
}

// keep reports whether the bundle is in its bucket. If it is an index with the signatures of an old access key, keep renews them.
func (s *Store) keep(ctx context.Context, at Location) (bool, error) {
	if found, err := s.Exists(ctx, at); !found || s.Sign == nil {
		return found, err
	}
	index, err := s.readIndex(ctx, at)
	if err != nil {
		return false, fmt.Errorf("read image bundle %s: %w", at, err)
	}
	if index == nil || maps.Equal(index.Queries, s.queries(at, index.Image)) {
		return true, nil
	}
	return true, s.putIndex(ctx, at, index.Image)
}

func (s *Store) queries(at Location, image layers.Image) map[string]string {
	if s.Sign == nil {
		return nil
	}
	out := map[string]string{}
	for _, digest := range image.Layers {
		out[digest] = s.Sign(at.layer(digest).Key)
	}
	return out
}

func (s *Store) putIndex(ctx context.Context, at Location, image layers.Image) error {
	text, _ := json.Marshal(layers.Index{Image: image, Queries: s.queries(at, image)}) // it is plain data
	return s.putCompressed(ctx, at, bytes.NewReader(text), func(string) {})
}

func (s *Store) putCompressed(ctx context.Context, at Location, content io.Reader, log func(string)) error {
	file, err := layers.TempFile()
	if err != nil {
		return err
	}
	defer file.Close()
	packed, _ := gzip.NewWriterLevel(file, gzip.BestSpeed) // the level is valid
	_, err = io.Copy(packed, content)
	if err = errors.Join(err, packed.Close()); err == nil {
		err = s.put(ctx, at, file, log)
	}
	if err != nil {
		return fmt.Errorf("upload %s: %w; `devctl deploy` continues with the missing layers", at, err)
	}
	return nil
}
