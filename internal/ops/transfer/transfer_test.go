package transfer

import (
	"archive/tar"
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"devctl/api"
)

// TestBadArchives checks that a wrong or incomplete archive changes no existing file.
func TestBadArchives(t *testing.T) {
	t.Parallel()
	top := tar.Header{Name: "top/", Typeflag: tar.TypeDir}
	for name, tc := range map[string]struct {
		to      string
		entries []tar.Header
	}{
		"empty":           {"kept", nil},
		"cut off":         {"kept", []tar.Header{{Name: "top", Size: 100}}},
		"folder for file": {"kept", []tar.Header{top}},
		"parent":          {"copy", []tar.Header{top, {Name: "top/../kept"}}},
		"through a link":  {"copy", []tar.Header{top, {Name: "top/up", Typeflag: tar.TypeSymlink, Linkname: ".."}, {Name: "top/up/kept"}}},
	} {
		dir := t.TempDir()
		kept := filepath.Join(dir, "kept")
		if err := os.WriteFile(kept, []byte("mine"), 0o600); err != nil {
			t.Fatal(err)
		}
		var data bytes.Buffer
		for _, entry := range tc.entries {
			if err := tar.NewWriter(&data).WriteHeader(&entry); err != nil {
				t.Fatal(err)
			}
		}
		err := unpack(&data, filepath.Join(dir, tc.to), func(string) {})
		left, _ := filepath.Glob(filepath.Join(dir, ".*"))
		if text, _ := os.ReadFile(kept); err == nil || string(text) != "mine" || len(left) > 0 {
			t.Errorf("%s: error %v, content %q, leftovers %q", name, err, text, left)
		}
	}
}

func TestDownloadNamesWhatItAdds(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "kept"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var created []string
	c := Container{
		Created: func(path string) { created = append(created, path) },
		Run: func(_ api.ExecRequest, _ io.Reader, out io.Writer) error {
			archive := tar.NewWriter(out)
			for _, name := range []string{"data/", "data/kept", "data/new/", "data/new/a", "data/dump"} {
				if err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o700}); err != nil {
					return err
				}
			}
			return archive.Close()
		},
	}

	for _, from := range []string{"/data/.", "/data"} {
		if err := c.Download(from, dir); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{dir + "/new", dir + "/dump", dir + "/data"}; !slices.Equal(created, want) {
		t.Errorf("got %q, want %q", created, want)
	}
}
