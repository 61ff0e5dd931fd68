package bundle

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/clouds/aws"
)

const (
	name  = "redis-0123456789ab.tar.gz"
	image = "localhost/devctl/redis:0123456789ab"
)

var archive = bytes.Repeat([]byte("layers "), 1<<16)

// buckets is a service with one bucket. It can refuse requests.
type buckets struct {
	memory *s3mem.Backend
	url    string
	refuse string // method whose requests fail
	put    http.Header
	puts   int
}

func serve(t *testing.T, options ...s3mem.Option) *buckets {
	t.Helper()
	b := &buckets{memory: s3mem.New(options...)}
	if err := b.memory.CreateBucket("machines"); err != nil {
		t.Fatal(err)
	}
	fake := gofakes3.New(b.memory).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == b.refuse {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		if r.Method == http.MethodPut {
			b.put = r.Header.Clone()
			b.puts++
		}
		fake.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	b.url = server.URL
	return b
}

func (b *buckets) content(t *testing.T, key string) []byte {
	t.Helper()
	object, err := b.memory.GetObject("machines", key, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = object.Contents.Close() }()
	data, err := io.ReadAll(object.Contents)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// unpacked returns the content of an archive.
func unpacked(t *testing.T, packed []byte) []byte {
	t.Helper()
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// store returns a Store, and how often it had to create an archive.
func (b *buckets) store(t *testing.T) (s *Store, saved *int) {
	t.Helper()
	saved = new(int)
	return &Store{
		Dir: filepath.Join(t.TempDir(), "bundles"), Images: []string{"localhost/devctl/etcd:1", image},
		Save: func(_ context.Context, ref string, w io.Writer, _ func(string)) error {
			*saved++
			if ref != image {
				t.Errorf("it asks for an archive of %s", ref)
			}
			_, err := w.Write(archive)
			return err
		},
		Buckets: func(_ context.Context, _ api.Platform, region string) (Client, error) {
			return aws.Client{
				Region: region, Endpoint: func(string) string { return b.url },
				Credentials: sdk.CredentialsProviderFunc(func(context.Context) (sdk.Credentials, error) {
					return sdk.Credentials{AccessKeyID: "id", SecretAccessKey: "secret"}, nil
				}),
			}, nil
		},
	}, saved
}

func at(key string) Location {
	return Location{Platform: facts.DigitalOcean, Region: "fra1", Bucket: "machines", Key: key}
}

func left(t *testing.T, s *Store) []string {
	t.Helper()
	entries, err := os.ReadDir(s.Dir)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func quiet(string) {}

func TestUploadOnce(t *testing.T) {
	t.Parallel()
	b := serve(t)
	s, saved := b.store(t)
	where := at("images/" + name)
	if found, err := s.Exists(t.Context(), where); err != nil || found {
		t.Fatalf("Exists before = %v, %v", found, err)
	}
	var told []string
	for range 2 {
		if err := s.Upload(t.Context(), where, image, func(line string) { told = append(told, line) }); err != nil {
			t.Fatal(err)
		}
	}
	if got := unpacked(t, b.content(t, where.Key)); !bytes.Equal(got, archive) {
		t.Errorf("%d bytes are in the bucket, want the archive's %d", len(got), len(archive))
	}
	if found, err := s.Exists(t.Context(), where); err != nil || !found {
		t.Errorf("Exists after = %v, %v", found, err)
	}
	if *saved != 1 || len(told) != 1 || !regexp.MustCompile(`^image of redis: uploading [1-9]\d* KiB$`).MatchString(told[0]) {
		t.Errorf("made %d archives and told %q, want one of each", *saved, told)
	}
	if files := left(t, s); len(files) != 0 {
		t.Errorf("%v is left on this machine", files)
	}
	// Droplets fetch bundles without credentials, and check what they get.
	sum := sha256.Sum256(b.content(t, where.Key))
	want := []string{"public-read", hex.EncodeToString(sum[:])}
	if got := []string{b.put.Get("X-Amz-Acl"), b.put.Get("X-Amz-Meta-Sha256")}; !slices.Equal(got, want) {
		t.Errorf("uploaded with %q, want %q", got, want)
	}
}

// TestUploadStaysPrivate checks that not everybody can download the images of the stack's own services.
func TestUploadStaysPrivate(t *testing.T) {
	t.Parallel()
	b := serve(t)
	s, _ := b.store(t)
	if err := s.Upload(t.Context(), at(api.BucketServices+"/"+name), image, quiet); err != nil {
		t.Fatal(err)
	}
	if acl := b.put.Get("X-Amz-Acl"); acl != "" {
		t.Errorf("uploaded for %q", acl)
	}
}

func TestUploadOnAWS(t *testing.T) {
	t.Parallel()
	b := serve(t)
	s, _ := b.store(t)
	where := Location{Platform: facts.AWS, Region: "eu-central-1", Bucket: "machines", Key: name}
	if err := s.Upload(t.Context(), where, image, quiet); err != nil {
		t.Fatal(err)
	}
	if got := unpacked(t, b.content(t, name)); !bytes.Equal(got, archive) {
		t.Errorf("%d bytes are in the bucket, want the archive's %d", len(got), len(archive))
	}
	if acl := b.put.Get("X-Amz-Acl"); acl != "" {
		t.Errorf("uploaded for %q: the bucket knows no such lists", acl)
	}
}

// TestUploadGoesOn checks that an archive is not created again after its upload has failed.
func TestUploadGoesOn(t *testing.T) {
	t.Parallel()
	b := serve(t)
	s, saved := b.store(t)
	where := at(name)
	b.refuse = http.MethodPut
	err := s.Upload(t.Context(), where, image, quiet)
	if err == nil || !strings.HasPrefix(err.Error(), "upload image bundle to machines/"+name+": ") ||
		!strings.HasSuffix(err.Error(), "; `devctl up` continues with the archive in "+filepath.Join(s.Dir, name)) {
		t.Fatalf("error = %v", err)
	}
	b.refuse = ""
	if err := s.Upload(t.Context(), where, image, quiet); err != nil {
		t.Fatal(err)
	}
	if *saved != 1 {
		t.Errorf("made the archive %d times", *saved)
	}
}

// TestHalfAnArchiveIsNone checks that an incomplete archive from Docker is never uploaded.
func TestHalfAnArchiveIsNone(t *testing.T) {
	t.Parallel()
	b := serve(t)
	s, _ := b.store(t)
	s.Save = func(_ context.Context, _ string, w io.Writer, _ func(string)) error {
		_, err := w.Write(archive[:100])
		return errors.Join(errors.New("the daemon has gone"), err)
	}
	err := s.Upload(t.Context(), at(name), image, quiet)
	if want := "create image bundle of " + image + ": the daemon has gone"; err == nil || err.Error() != want {
		t.Errorf("error = %v, want %s", err, want)
	}
	if files := left(t, s); len(files) != 0 {
		t.Errorf("%v is left on this machine", files)
	}
	if found, err := s.Exists(t.Context(), at(name)); err != nil || found {
		t.Errorf("Exists = %v, %v", found, err)
	}
}

func TestErrors(t *testing.T) {
	t.Parallel()
	b := serve(t)
	s, saved := b.store(t)
	err := s.Upload(t.Context(), at("images/redis-ffffffffffff.tar.gz"), "localhost/devctl/redis:ffffffffffff", quiet)
	if want := "upload machines/images/redis-ffffffffffff.tar.gz: this devctl does not build localhost/devctl/redis:ffffffffffff"; err == nil || err.Error() != want {
		t.Errorf("error = %v, want %s", err, want)
	}
	open := s.Buckets
	s.Buckets = func(context.Context, api.Platform, string) (Client, error) {
		return aws.Client{}, errors.New("there is no key to Spaces")
	}
	if err := s.Upload(t.Context(), at(name), image, quiet); err == nil || err.Error() != "there is no key to Spaces" {
		t.Errorf("error = %v, want it to say that there is no key", err)
	}
	// An error does not mean that the bundle does not exist.
	b.refuse = http.MethodHead
	s.Buckets = open
	if _, err := s.Exists(t.Context(), at(name)); err == nil || !strings.HasPrefix(err.Error(), "look for image bundle machines/"+name+": ") {
		t.Errorf("error = %v, want it to say that this is unknown", err)
	}
	if *saved != 0 {
		t.Errorf("made %d archives for nothing", *saved)
	}
}
