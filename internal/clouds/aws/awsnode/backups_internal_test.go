package awsnode

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/backup"
	"devctl/internal/clouds/aws"
)

// TestBackupsInABucket writes a backup with the machine's permissions and reads it again. The pieces are small enough
// for a small machine.
func TestBackupsInABucket(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	objects := map[string][]byte{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		text, ok := mainOnAWS[strings.TrimPrefix(r.URL.Path, "/latest/")]
		switch object, found := objects[r.URL.Path]; {
		case ok:
			_, _ = io.WriteString(w, text)
		case !strings.Contains(r.Header.Get("Authorization"), "Credential=ASIA1/"):
			t.Errorf("%s %s is signed as %q", r.Method, r.URL, r.Header.Get("Authorization"))
		case r.Method == http.MethodPut && r.Header.Get("If-None-Match") != "*":
			t.Errorf("%s may overwrite an object", r.URL)
		case r.Method == http.MethodPut && found:
			w.WriteHeader(http.StatusPreconditionFailed)
		case r.Method == http.MethodPut:
			body, err := io.ReadAll(r.Body)
			if err != nil {
				t.Error(err)
			}
			objects[r.URL.Path] = body
		case found:
			_, _ = w.Write(object)
		default:
			w.WriteHeader(http.StatusForbidden) // S3's response for a missing object if the client may not list the bucket
		}
	}))
	defer server.Close()
	kept := Cloud{Client: aws.Client{Metadata: aws.Metadata{Base: server.URL}, Endpoint: func(string) string { return server.URL }}}.backups("s3://kept/prod")
	kept.Piece = 8

	const noKeys = "REDIS0010\xff\xa9\xfd7\xfe\x89\xa7~\xeb" // 18 bytes
	begun := time.Date(2026, 11, 21, 7, 56, 0, 0, time.UTC)
	info := backup.Info{Name: backup.Name(begun), Time: begun}
	if _, err := kept.Write(t.Context(), info.Name, 0, strings.NewReader(noKeys[:12])); err == nil { // a try that fails halfway
		t.Error("half a file is accepted")
	}
	file, err := kept.Write(t.Context(), info.Name, 0, strings.NewReader(noKeys))
	if err != nil {
		t.Fatal(err)
	}
	info.Shards = []backup.File{file}
	if _, err := kept.Find(t.Context(), info.Name); err == nil {
		t.Error("a backup is there before it is finished")
	}
	if err := kept.Finish(t.Context(), info); err != nil {
		t.Fatal(err)
	}
	found, err := kept.Find(t.Context(), info.Name)
	if diff := cmp.Diff(info, found); diff != "" || err != nil {
		t.Errorf("found (-want +got):\n%s%v", diff, err)
	}
	read := func() (string, error) {
		data, err := kept.Open(t.Context(), info, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer data.Close()
		text, err := io.ReadAll(data)
		return string(text), err
	}
	if got, err := read(); got != noKeys || err != nil {
		t.Errorf("the file is %q, %v", got, err)
	}
	if err := kept.CheckSize(t.Context(), info, 0); err != nil {
		t.Errorf("the size of a whole file: %v", err)
	}
	mu.Lock()
	last := "/kept/prod/" + info.Name + "/shard-1.rdb." + file.Try + ".2"
	if len(objects) != 5 || !bytes.Equal(objects[last], []byte(noKeys[16:])) { // one is of the first try
		t.Errorf("%d objects, want 5, and the last piece is %q", len(objects), objects[last])
	}
	objects[last] = objects[last][:1]
	mu.Unlock()
	if err := kept.CheckSize(t.Context(), info, 0); !errors.Is(err, backup.ErrDamaged) {
		t.Errorf("the size with a short piece: %v", err)
	}
	mu.Lock()
	delete(objects, last)
	mu.Unlock()
	if err := kept.CheckSize(t.Context(), info, 0); !backup.IsLost(err) {
		t.Errorf("the size without the last piece: %v", err)
	}
	if _, err := read(); err == nil || !strings.Contains(err.Error(), file.Try+".2: Forbidden (403)") {
		t.Errorf("without its last piece: %v", err)
	}
	if _, err := kept.Find(t.Context(), "../other"); err == nil {
		t.Error("a name leads out of the folder")
	}
}
