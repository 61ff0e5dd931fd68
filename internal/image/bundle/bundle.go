// Package bundle creates archives of service images, one per image. It uploads them to the bucket from which cloud
// machines fetch them: S3 on AWS, Spaces on DigitalOcean.
//
// An installed devctl contains the images. Otherwise, Docker is needed to create a bundle. The upload needs the cloud's
// credentials. Once a bundle is in its bucket, it is never created again, because its name says what it was built from.
package bundle

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/bytesize"
	"devctl/internal/image/layers"
)

// uploadTimeout is for each gigabyte that an upload begins, maybe over a slow line.
const uploadTimeout = 30 * time.Minute

// Location is where a bundle is.
type Location struct {
	Platform api.Platform // whose bucket it is
	Region   string
	Bucket   string // empty for the folders of the main nodes
	Key      string
	// Architecture is that of the machines that use the bucket. It is empty for amd64.
	Architecture string
}

func (l Location) String() string { return path.Join(l.Bucket, l.Key) }

func (l Location) url() string { return "s3://" + l.Bucket + "/" + l.Key }

// Client reads and writes objects with the protocol of S3. Their URLs are s3://bucket/key.
type Client interface {
	Exists(ctx context.Context, object string) (bool, error)
	Open(ctx context.Context, object string) (*http.Response, error)
	Put(ctx context.Context, object string, header http.Header, body io.Reader, size int64, hash string) error
}

// Store creates and finds bundles.
type Store struct {
	Dir    string   // for archives until they are uploaded
	Images []string // references of the images that this devctl can bundle
	// Save writes the archive of an image and reports its progress. It builds what is missing.
	Save func(ctx context.Context, image string, w io.Writer, log func(string)) error
	// CheckSave, if set, fails if Save cannot work on this machine.
	CheckSave func(ctx context.Context, image string) error
	// Buckets returns the client for the buckets in a region of a cloud.
	Buckets func(ctx context.Context, cloud api.Platform, region string) (Client, error)
	// Sign, if set, returns the query of a URL with which nodes can read an object.
	Sign func(key string) string
}

// Upload uploads the bundle of an image to its bucket. It keeps an existing bundle, because the same name means the
// same content.
func (s *Store) Upload(ctx context.Context, at Location, image string, log func(string)) error {
	if found, err := s.keep(ctx, at); err != nil || found {
		return err
	}
	if !slices.Contains(s.Images, image) {
		return fmt.Errorf("upload %s: this devctl does not build %s", at, image)
	}
	file, err := s.archive(ctx, image, at.Architecture, log)
	if err != nil {
		return fmt.Errorf("create image bundle of %s: %w", image, err)
	}
	archive, err := os.Open(file)
	if err != nil {
		return fmt.Errorf("read image bundle of %s: %w", image, err)
	}
	defer func() { _ = archive.Close() }()
	info, err := archive.Stat()
	if err != nil {
		return fmt.Errorf("read image bundle of %s: %w", image, err)
	}

	action := "image of " + layers.Title(image) + ": uploading"
	log(action + " " + bytesize.Rounded(info.Size()))
	if err := s.put(ctx, at, archive, layers.NewMeter(action, info.Size(), log)); err != nil {
		return fmt.Errorf("upload image bundle to %s: %w; `devctl up` continues with the archive in %s", at, err, file)
	}
	if err := os.RemoveAll(file); err != nil { // the update of another stack may have removed it
		return fmt.Errorf("remove image bundle after its upload: %w", err)
	}
	return nil
}

// Check fails if Upload could not create the bundle. It does not ask the bucket, which may not exist yet.
func (s *Store) Check(ctx context.Context, at Location, image string) error {
	if _, err := os.Stat(s.archiveFile(image, at.Architecture)); err == nil || s.CheckSave == nil {
		return nil
	}
	return s.CheckSave(ctx, image)
}

func (s *Store) archiveFile(image, architecture string) string {
	name := api.ImageArchive(image)
	if architecture != "" { // images have the same names for all processors
		name = architecture + "-" + name
	}
	return filepath.Join(s.Dir, name)
}

// archive ensures that the archive is in the folder. Only a complete archive has its final name.
func (s *Store) archive(ctx context.Context, image, architecture string, log func(string)) (file string, err error) {
	file = s.archiveFile(image, architecture)
	if _, err := os.Stat(file); err == nil {
		return file, nil
	}
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return "", err
	}
	return file, atomicfile.Fill(file, 0o600, func(f *os.File) error {
		// BestSpeed takes little time and leaves a third of the size. Much better compression takes long.
		packed, err := gzip.NewWriterLevel(f, gzip.BestSpeed)
		if err != nil {
			return err
		}
		return errors.Join(s.Save(ctx, image, packed, log), packed.Close())
	})
}

// put uploads an archive. meter may be nil.
func (s *Store) put(ctx context.Context, at Location, archive io.ReaderAt, meter *layers.Meter) error {
	header := http.Header{"Content-Type": {"application/gzip"}}
	if facts.Of(at.Platform).Anonymous && strings.HasPrefix(at.Key, api.BucketImages+"/") {
		header.Set("X-Amz-Acl", "public-read")
	}
	return s.putWith(ctx, at, header, archive, meter)
}

func (s *Store) putWith(ctx context.Context, at Location, header http.Header, archive io.ReaderAt, meter *layers.Meter) error {
	client, err := s.Buckets(ctx, at.Platform, at.Region)
	if err != nil {
		return err
	}
	hash := sha256.New()
	size, err := io.Copy(hash, io.NewSectionReader(archive, 0, math.MaxInt64))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout*time.Duration(1+size>>30))
	defer cancel()
	sum := hex.EncodeToString(hash.Sum(nil))
	header.Set("X-Amz-Meta-Sha256", sum) // machines compare it with what they have fetched
	if meter != nil {
		archive = meter.Reading(archive)
	}
	return client.Put(ctx, at.url(), header, io.NewSectionReader(archive, 0, size), size, sum)
}

// Exists reports whether the bundle is in its bucket.
func (s *Store) Exists(ctx context.Context, at Location) (bool, error) {
	client, err := s.Buckets(ctx, at.Platform, at.Region)
	if err != nil {
		return false, err
	}
	found, err := client.Exists(ctx, at.url())
	if err != nil {
		return false, fmt.Errorf("look for image bundle %s: %w", at, err)
	}
	return found, nil
}
