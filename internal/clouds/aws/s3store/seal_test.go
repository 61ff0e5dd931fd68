package s3store_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"testing"
	"time"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/etcd/snapshot"
)

func TestSealedSnapshots(t *testing.T) {
	t.Parallel()
	const secret = "my-t0ken"
	var objects sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if bytes.Contains(body, []byte(secret)) {
			t.Errorf("%s shows the secret", r.URL.Path)
		}
		if stored, found := objects.LoadOrStore(r.URL.Path, body); found {
			_, _ = w.Write(stored.([]byte))
		}
	}))
	defer server.Close()
	ctx, client := t.Context(), digitalocean.Spaces("fra1", "id", "secret")
	client.Endpoint = func(string) string { return server.URL }
	kept := s3store.Snapshots{
		Folder: "s3://kept/snapshots", Connect: func(context.Context) (aws.Client, error) { return client, nil },
		Key: func(context.Context) (string, error) { return "right", nil },
	}
	database := bytes.Repeat([]byte(secret), 128)
	trailer := sha256.Sum256(database)
	whole := append(database, trailer[:]...)
	info, err := kept.Add(ctx, time.Now(), 7, bytes.NewReader(whole))
	if err := errors.Join(err, kept.PutLatest(ctx, snapshot.Latest{Values: map[string]string{"token": secret}})); err != nil {
		t.Fatal(err)
	}
	for key, opens := range map[string]bool{"right": true, "wrong": false} {
		if _, err := kept.Open(ctx, info, func(string) (string, error) { return key, nil }); (err == nil) != opens {
			t.Errorf("with the %s key: %v", key, err)
		}
	}
	kept.Key = func(context.Context) (string, error) { return "", os.ErrDeadlineExceeded }
	if _, err := kept.Add(ctx, time.Now(), 8, bytes.NewReader(whole)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("without the key: %v", err)
	}
}
