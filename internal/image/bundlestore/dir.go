// Package bundlestore keeps image bundles in a folder on each main node, for stacks without a bucket. The folder has the
// same objects as a bucket. See docs/dev/decisions/images.md.
package bundlestore

import (
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/lists"
	"devctl/internal/image/layers"
)

// Dir is the folder of one machine, and a bundle.Client. The time of a file says when it was last needed.
type Dir string

var validKey = regexp.MustCompile(
	`^(` + api.BucketImages + `|` + api.BucketServices + `)/(layers/[0-9a-f]{64}|[a-z0-9][a-z0-9._-]*\.tar)\.gz$`)

// keyOf returns the key in an object's URL. It returns a key as it is.
func keyOf(object string) string {
	_, rest, isURL := strings.Cut(object, "://")
	if !isURL {
		return object
	}
	_, key, _ := strings.Cut(rest, "/")
	return key
}

// indexKey returns the key of an image's index.
func indexKey(image string) string {
	if strings.HasPrefix(image, images.ServicesRepository) {
		return api.BucketServices + "/" + api.ImageArchive(image)
	}
	return api.BucketImages + "/" + api.ImageArchive(image)
}

func (d Dir) file(object string) (string, error) {
	key := keyOf(object)
	if !validKey.MatchString(key) {
		return "", fmt.Errorf("%.100q is not a part of an image", key)
	}
	return filepath.Join(string(d), key), nil
}

// Exists reports whether the folder has an object. The caller may rely on it, so it counts as needed.
func (d Dir) Exists(_ context.Context, object string) (bool, error) {
	file, err := d.file(object)
	if err != nil {
		return false, err
	}
	err = os.Chtimes(file, time.Time{}, time.Now())
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// Open opens an object.
func (d Dir) Open(_ context.Context, object string) (*http.Response, error) {
	file, err := d.file(object)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	content, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: http.StatusOK, ContentLength: info.Size(), Body: content}, nil
}

// Put stores an object if it has this SHA-256.
func (d Dir) Put(_ context.Context, object string, _ http.Header, body io.Reader, _ int64, hash string) error {
	return d.fill(object, func(f *os.File) error {
		sum := sha256.New()
		if _, err := io.Copy(io.MultiWriter(f, sum), body); err != nil {
			return err
		}
		if got := hex.EncodeToString(sum.Sum(nil)); got != hash {
			return fmt.Errorf("%s has the SHA-256 %s, expected %s", keyOf(object), got, hash)
		}
		return nil
	})
}

// receive stores an object from another node. HTTP reports a body that ends early.
func (d Dir) receive(key string, body io.Reader) error {
	return d.fill(key, func(f *os.File) error {
		_, err := io.Copy(f, body)
		return err
	})
}

func (d Dir) fill(object string, write func(*os.File) error) error {
	file, err := d.file(object)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return atomicfile.Fill(file, 0o600, write)
}

// layersOf returns the keys of the layers that an index names. A whole archive names none.
func (d Dir) layersOf(key string) ([]string, error) {
	file, err := os.Open(filepath.Join(string(d), key))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	unpacked, err := gzip.NewReader(file)
	var index *layers.Index
	if err == nil {
		index, err = layers.ReadIndex(unpacked)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file.Name(), err)
	}
	if index == nil {
		return nil, nil
	}
	keyOfLayer := func(digest string) string { return path.Join(path.Dir(key), layers.Object(digest)) }
	return lists.Map(index.Layers, keyOfLayer), nil
}
