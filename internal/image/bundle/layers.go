package bundle

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"sync"

	"github.com/klauspost/compress/gzip"

	"devctl/internal/base/lists"
	"devctl/internal/image/layers"
)

// Source has images, such as this machine's Docker.
type Source interface {
	// ImageLayers returns the digests of the layers of an image.
	ImageLayers(ctx context.Context, ref string) ([]string, error)
	// ReadLayers returns images with at least those layers that are not stored. meter gets what it reads.
	ReadLayers(ctx context.Context, refs []string, stored map[string]bool, meter io.Writer) (*layers.Archive, error)
}

// Lacking returns those of some images that are not in their bucket. at returns the location of each.
func (s *Store) Lacking(ctx context.Context, refs []string, at func(ref string) Location) ([]string, error) {
	found, err := those(refs, func(ref string) (bool, error) { return s.keep(ctx, at(ref)) })
	return lists.Filter(refs, func(ref string) bool { return !found[ref] }), err
}

// Uploaded describes the layers that a bucket has got.
type Uploaded struct {
	Layers int
	Size   int64 // as the source has them
}

// UploadLayers puts images into one folder of a bucket, each as a layers.Index. It only reads and uploads the layers that
// the bucket does not have. The indexes come last, so nodes never see an incomplete image.
func (s *Store) UploadLayers(ctx context.Context, refs []string, at func(ref string) Location, from Source,
	log func(string)) (Uploaded, error) {
	var digests []string
	for _, ref := range refs {
		own, err := from.ImageLayers(ctx, ref)
		if err != nil {
			return Uploaded{}, err
		}
		digests = lists.Union(digests, own)
	}
	folder := at(refs[0])
	stored, err := those(digests, func(digest string) (bool, error) { return s.Exists(ctx, folder.layer(digest)) })
	if err != nil {
		return Uploaded{}, err
	}

	archive, err := from.ReadLayers(ctx, refs, stored, layers.NewMeter("reading new layers from Docker", 0, log))
	if err != nil {
		return Uploaded{}, err
	}
	defer archive.Close()

	added, size := archive.Missing(stored)
	meter := layers.NewMeter("uploading new layers", size, log)
	for _, digest := range added {
		if err := s.putCompressed(ctx, folder.layer(digest), archive.Layer(digest), meter); err != nil {
			return Uploaded{}, err
		}
	}

	err = forEach(refs, func(ref string) error {
		image, found := imageIn(archive, ref)
		if !found {
			return fmt.Errorf("the archive lacks %s", ref)
		}
		image.Names = []string{ref}
		return s.putIndex(ctx, at(ref), image)
	})
	return Uploaded{Layers: len(added), Size: size}, err
}

func imageIn(archive *layers.Archive, ref string) (_ layers.Image, found bool) {
	return lists.Find(archive.Images, func(i layers.Image) bool { return slices.Contains(i.Names, ref) })
}

// those returns the answer to a question for each name. It asks several at once.
func those(names []string, ask func(name string) (bool, error)) (map[string]bool, error) {
	var mu sync.Mutex
	answers := map[string]bool{}
	err := forEach(names, func(name string) error {
		answer, err := ask(name)
		mu.Lock()
		defer mu.Unlock()
		answers[name] = answer
		return err
	})
	return answers, err
}

// Whole returns the source for an archive with all layers. An upload from it closes the archive.
func Whole(archive *layers.Archive) Source { return whole{archive} }

type whole struct{ archive *layers.Archive }

func (w whole) ImageLayers(_ context.Context, ref string) ([]string, error) {
	image, _ := imageIn(w.archive, ref)
	return image.Layers, nil // the upload reports a missing image
}

func (w whole) ReadLayers(context.Context, []string, map[string]bool, io.Writer) (*layers.Archive, error) {
	return w.archive, nil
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
	content := io.NewSectionReader(bytes.NewReader(text), 0, int64(len(text)))
	return s.putCompressed(ctx, at, content, nil)
}

// putCompressed uploads an object with gzip. Docker has already compressed most layers.
func (s *Store) putCompressed(ctx context.Context, at Location, content *io.SectionReader, meter *layers.Meter) error {
	var packed io.ReaderAt = content
	if _, err := gzip.NewReader(io.NewSectionReader(content.Outer())); err != nil {
		file, err := compress(content)
		if err != nil {
			return fmt.Errorf("compress %s: %w", at, err)
		}
		defer file.Close()
		packed = file
	}

	if err := s.put(ctx, at, packed, meter); err != nil {
		return fmt.Errorf("upload %s: %w; `devctl deploy` continues with the missing layers", at, err)
	}
	return nil
}

// compress returns a temporary file.
func compress(content io.Reader) (*os.File, error) {
	file, err := layers.TempFile()
	if err != nil {
		return nil, err
	}
	packed, _ := gzip.NewWriterLevel(file, gzip.BestSpeed) // the level is valid
	_, err = io.Copy(packed, content)
	if err = errors.Join(err, packed.Close()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
