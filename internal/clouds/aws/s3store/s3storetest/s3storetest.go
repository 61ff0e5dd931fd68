// Package s3storetest gives tests a simulated bucket for backups, whose objects they can damage.
package s3storetest

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/digitalocean"
)

const bucket, folder = "kept", "prod"

// Bucket is a place for backups in memory.
type Bucket struct {
	s3store.Backups
	t       *testing.T
	objects *s3mem.Backend
}

// New serves an empty bucket until the test ends.
func New(t *testing.T) Bucket {
	objects := s3mem.New()
	server := httptest.NewServer(gofakes3.New(objects, gofakes3.WithAutoBucket(true)).Server())
	t.Cleanup(server.Close)

	client := digitalocean.Spaces("fra1", "id", "secret")
	client.Endpoint = func(string) string { return server.URL }
	return Bucket{t: t, objects: objects, Backups: s3store.Backups{
		Connect: func(context.Context) (aws.Client, error) { return client, nil },
		Folder:  "s3://" + bucket + "/" + folder,
		Header:  http.Header{"If-None-Match": {"*"}},
	}}
}

// Damage is what can happen to a stored file.
type Damage struct {
	Name      string
	KeepsSize bool
	// Apply returns the new content, or nil to delete the file.
	Apply func(content []byte) []byte
}

// Damages has one of each sort.
var Damages = []Damage{
	{Name: "a deleted file", Apply: func([]byte) []byte { return nil }},
	{Name: "a short file", Apply: func(content []byte) []byte { return content[:len(content)/2] }},
	{Name: "a flipped byte", KeepsSize: true, Apply: func(content []byte) []byte {
		content[len(content)/2]++
		return content
	}},
}

// Damage changes the first object whose path in the stack's folder starts with a prefix.
func (b Bucket) Damage(prefix string, damage Damage) {
	b.t.Helper()
	found, err := b.objects.ListBucket(bucket, &gofakes3.Prefix{HasPrefix: true, Prefix: folder + "/" + prefix}, gofakes3.ListBucketPage{})
	if err != nil || len(found.Contents) == 0 {
		b.t.Fatalf("no object starts with %s: %v", prefix, err)
	}

	key := found.Contents[0].Key
	object, err := b.objects.GetObject(bucket, key, nil)
	if err != nil {
		b.t.Fatal(err)
	}
	content, err := io.ReadAll(object.Contents)
	if err != nil {
		b.t.Fatal(err)
	}

	if content = damage.Apply(content); content == nil {
		_, err = b.objects.DeleteObject(bucket, key)
	} else {
		_, err = b.objects.PutObject(bucket, key, object.Metadata, bytes.NewReader(content), int64(len(content)), nil)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}
