// Package store has the buckets of a rehearsal, and serves them with S3's protocol.
package store

import (
	"bytes"
	"fmt"
	"html"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/pulumi/pulumi/sdk/v3/go/property"
)

// Store keeps buckets in memory. It is safe for concurrent use.
type Store struct {
	memory   *s3mem.Backend
	settings sync.Map // XML by setting
}

// New returns a store without buckets.
func New() *Store { return &Store{memory: s3mem.New()} }

// Create creates a bucket.
func (s *Store) Create(bucket string) error { return s.memory.CreateBucket(bucket) }

// Remove deletes a bucket with its objects.
func (s *Store) Remove(bucket string) error { return s.memory.ForceDeleteBucket(bucket) }

// Put writes an object.
func (s *Store) Put(bucket, key string, data []byte) error {
	header := map[string]string{"Last-Modified": time.Now().UTC().Format(http.TimeFormat)}
	_, err := s.memory.PutObject(bucket, key, header, bytes.NewReader(data), int64(len(data)), nil)
	return err
}

// PutInputs writes the object that the inputs of a Pulumi resource describe.
func (s *Store) PutInputs(inputs property.Map) (err error) {
	var data []byte
	switch source := inputs.Get("source"); {
	case source.IsAsset():
		data, err = source.AsAsset().Bytes()
	case source.IsString():
		data, err = os.ReadFile(source.AsString())
	default:
		data = []byte(inputs.Get("content").AsString())
	}
	if err != nil {
		return err
	}
	return s.Put(inputs.Get("bucket").AsString(), inputs.Get("key").AsString(), data)
}

// Delete deletes an object.
func (s *Store) Delete(bucket, key string) error {
	_, err := s.memory.DeleteObject(bucket, key)
	return err
}

// Get reads an object.
func (s *Store) Get(bucket, key string) ([]byte, error) {
	object, err := s.memory.GetObject(bucket, key, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = object.Contents.Close() }()
	return io.ReadAll(object.Contents)
}

// Keys returns the keys that start with a prefix.
func (s *Store) Keys(bucket, prefix string) (keys []string, err error) {
	list, err := s.memory.ListBucket(bucket, &gofakes3.Prefix{HasPrefix: true, Prefix: prefix}, gofakes3.ListBucketPage{})
	if err != nil {
		return nil, err
	}
	for _, object := range list.Contents {
		keys = append(keys, object.Key)
	}
	return keys, nil
}

// Has reports whether an object exists.
func (s *Store) Has(bucket, key string) bool {
	_, err := s.memory.HeadObject(bucket, key)
	return err == nil
}

// Handler serves the requests for which allow returns no error. They can name the bucket in the host or in the path.
func (s *Store) Handler(allow func(r *http.Request, bucket, key string) error) http.Handler {
	server := gofakes3.New(s.memory).Server()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := r.URL.Path
		host, _, _ := strings.Cut(r.Host, ".")
		if isBucket, _ := s.memory.BucketExists(host); isBucket {
			path = "/" + host + path
		}
		bucket, key, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
		if err := allow(r, bucket, key); err != nil {
			w.WriteHeader(http.StatusForbidden)
			_, _ = fmt.Fprintf(w, "<Error><Code>AccessDenied</Code><Message>%s</Message></Error>", html.EscapeString(err.Error()))
			return
		}
		if s.serveSetting(w, r, bucket) {
			return
		}
		s.announceExpiry(w, bucket, key)
		r.URL.Path, r.URL.RawPath = path, ""
		server.ServeHTTP(w, r)
	})
}
