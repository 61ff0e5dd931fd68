package awsnode

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
)

// mainOnAWS is what AWS's metadata service returns to a main node, by path.
var mainOnAWS = map[string]string{
	"api/token": "t", "meta-data/instance-id": "i-1", "meta-data/placement/region": "eu-central-1", "meta-data/placement/availability-zone": "eu-central-1a",
	"meta-data/local-ipv4": "10.10.0.11", "meta-data/iam/security-credentials/": "main",
	"meta-data/iam/security-credentials/main": `{"Code":"Success","AccessKeyId":"ASIA1","SecretAccessKey":"s","Token":"t0ken"}`,
}

// TestSnapshotIntoABucket uploads a snapshot with the machine's permissions, as one object whose name describes it. An
// incomplete snapshot must not be uploaded.
func TestSnapshotIntoABucket(t *testing.T) {
	spool := t.TempDir()
	t.Setenv("TMPDIR", spool)
	objects := map[string][]byte{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if text, ok := mainOnAWS[strings.TrimPrefix(r.URL.Path, "/latest/")]; ok {
			_, _ = io.WriteString(w, text)
			return
		}
		if !strings.Contains(r.Header.Get("Authorization"), "Credential=ASIA1/") || !strings.Contains(r.Header.Get("Authorization"), "/eu-central-1/s3/") || r.Method != http.MethodPut {
			t.Errorf("%s %s is signed as %q", r.Method, r.URL, r.Header.Get("Authorization"))
		}
		body, err := io.ReadAll(r.Body)
		sum := sha256.Sum256(body)
		if err != nil || hex.EncodeToString(sum[:]) != r.Header.Get("X-Amz-Content-Sha256") {
			t.Errorf("the body is not what was signed: %v", err)
		}
		objects[r.URL.Path] = body
	}))
	defer server.Close()
	kept := s3store.Snapshots{
		Connect: aws.Client{Metadata: aws.Metadata{Base: server.URL}, Endpoint: func(string) string { return server.URL }}.Here, Folder: "s3://machines/" + api.BucketSnapshots,
	}
	database := bytes.Repeat([]byte{7}, 1024)
	trailer := sha256.Sum256(database)
	whole := append(database, trailer[:]...)
	begun := time.Date(2026, 11, 21, 7, 56, 0, 0, time.UTC)
	info, err := kept.Add(t.Context(), begun, 42, bytes.NewReader(whole))
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(whole)
	key := "/machines/snapshots/20261121T075600.000Z_42_" + hex.EncodeToString(sum[:]) + ".db"
	if len(objects) != 1 || !bytes.Equal(objects[key], whole) || info.Revision != 42 || info.Size != int64(len(whole)) {
		t.Errorf("%d objects, none of them %s; described as %+v", len(objects), key, info)
	}
	if _, err := kept.Add(t.Context(), begun, 43, bytes.NewReader(whole[:600])); err == nil || !strings.Contains(err.Error(), "not a complete etcd snapshot") || len(objects) != 1 {
		t.Errorf("half a snapshot: error = %v, %d objects", err, len(objects))
	}
	if left, err := filepath.Glob(filepath.Join(spool, "*")); err != nil || len(left) > 0 {
		t.Errorf("left on the machine: %v, %v", left, err)
	}
}
