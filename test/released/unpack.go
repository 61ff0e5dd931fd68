// Package released checks that data of each release opens whole, and that data of a newer format is refused. The releases wrote the
// files in testdata themselves: see the script record.
package released

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Unpack copies the directory with the files of a release, and decompresses the large ones.
func Unpack(t *testing.T, from string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}

	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".gz") {
			return err
		}
		return decompress(path)
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// decompress replaces a file as gunzip does.
func decompress(path string) error {
	compressed, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return err
	}
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}

	if err := os.WriteFile(strings.TrimSuffix(path, ".gz"), data, 0o600); err != nil {
		return err
	}
	return os.Remove(path)
}
