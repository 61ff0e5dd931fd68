package s3store_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/internal/backup/wal"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/digitalocean"
)

func TestLog(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(gofakes3.New(s3mem.New(), gofakes3.WithAutoBucket(true)).Server())
	t.Cleanup(server.Close)
	client := digitalocean.Spaces("fra1", "id", "secret")
	client.Endpoint = func(string) string { return server.URL }
	ctx, place := t.Context(), s3store.Backups{
		Connect: func(context.Context) (aws.Client, error) { return client, nil }, Folder: "s3://kept/prod", Header: http.Header{"If-None-Match": {"*"}},
	}
	entry := func(server string) wal.Entry {
		return wal.Entry{Kind: wal.Changes, Point: wal.Point{Archive: wal.Archive{Server: server, ID: "1", KeyID: "ab"}, Time: time.Unix(1800000000, 0).UTC()}}
	}
	for _, add := range []struct{ server, content string }{{"wiki", "first"}, {"wiki", "a retry has another nonce"}, {"wiki-old", "other"}} {
		if err := place.AddEntry(ctx, entry(add.server), []byte(add.content)); err != nil {
			t.Fatal(err)
		}
	}
	if all, err := place.Entries(ctx, ""); err != nil || len(all) != 2 {
		t.Errorf("all servers have %v: %v", all, err)
	}
	own, err := place.Entries(ctx, "wiki")
	if err != nil || !slices.Equal(own, []wal.Entry{entry("wiki")}) {
		t.Fatalf("wiki has %v: %v", own, err)
	}
	var read []string
	err = place.ReadEntries(ctx, append(own, entry("gone")), func(_ wal.Entry, content []byte) error {
		read = append(read, string(content))
		return nil
	})
	if err == nil || !slices.Equal(read, []string{"first"}) {
		t.Errorf("read %q, and then: %v", read, err)
	}
}
