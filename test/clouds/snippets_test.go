package clouds

import (
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"devctl/components"
	"devctl/test/size"
)

// withDownload gives all nodes a snippet that downloads a packed file with this content.
func (s setting) withDownload(t *testing.T, url, content string) setting {
	const snippet = `{variant: fcos, version: 1.6.0, storage: {files: [{path: /opt/agent,
		contents: {source: %q, compression: gzip, verification: {hash: sha256-%x}}}]}}`
	file := filepath.Join(t.TempDir(), "agent.bu")
	check(t, os.WriteFile(file, fmt.Appendf(nil, snippet, url, sha256.Sum256([]byte(content))), 0o644))
	return s.edit(t, "config:\n", "config:\n  devctl:butane: {all: ["+file+"]}\n")
}

func TestDownloadsOfSnippetsOnAWS(t *testing.T) {
	size.Long(t, "it runs the engine several times")
	t.Parallel()
	checkDownloads(t, newStack(t, "aws", map[string]string{awsImage: ami}, amazon), "Group")
}

func TestDownloadsOfSnippetsOnDigitalOcean(t *testing.T) {
	size.Long(t, "it runs the engine several times")
	t.Parallel()
	checkDownloads(t, newStack(t, "digitalocean", nil, digitalOcean), "Droplet")
}

// checkDownloads follows a file through a stack's life. machine is the type that starts machines.
func checkDownloads(t *testing.T, s *stack, machine string) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		packed := gzip.NewWriter(w)
		_, _ = io.WriteString(packed, r.URL.Path)
		_ = packed.Close()
	}))
	defer server.Close()
	plain := shipped(t, s.options.Stack)

	wrong := plain.withDownload(t, server.URL+"/one", "another file")
	if _, _, err := s.run(preview, wrong); err != nil || requests.Load() > 0 {
		t.Fatalf("the preview has sent %d requests: %v", requests.Load(), err)
	}
	_, _, err := s.run(up, wrong)
	contains(t, fmt.Sprint(err), server.URL+"/one", "but verification.hash is")
	if len(s.bundles.files) > 0 || s.counts()[machine] > 0 {
		t.Fatalf("a wrong hash leaves the files %q, and %v", s.bundles.files, s.counts())
	}

	s.ups(plain.withDownload(t, server.URL+"/one", "/one"))
	s.plans("another URL with the same content", plain.withDownload(t, server.URL+"/moved", "/one"))
	s.ups(plain.withDownload(t, server.URL+"/two", "/two"))

	var keys []string
	for at := range s.bundles.held {
		if strings.HasPrefix(at.Key, components.FolderArtifacts) {
			keys = append(keys, at.Key)
		}
	}
	want := []string{fmt.Sprintf("artifacts/sha256-%x", sha256.Sum256([]byte("/two")))}
	if !slices.Equal(s.bundles.files, []string{"/one", "/two"}) || !slices.Equal(keys, want) {
		t.Errorf("the bucket has got %q, and has %q", s.bundles.files, keys)
	}
}
