package backup_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/internal/backup"
)

func TestVerifyReadsEarlierParts(t *testing.T) {
	t.Parallel()
	dir := backup.Dir(t.TempDir())
	add := func(at time.Time, needs ...string) backup.Info {
		var data bytes.Buffer
		_ = gzip.NewWriter(&data).Close()
		info := backup.Info{Name: backup.Name(at), Time: at}
		file, err := dir.Write(t.Context(), info.Name, 0, &data)
		info.Volumes = []backup.Volume{{Name: "data", Needs: needs, File: file}}
		if err := errors.Join(err, dir.Finish(t.Context(), info)); err != nil {
			t.Fatal(err)
		}
		return info
	}
	full := add(time.Unix(1000, 0))
	last := add(time.Unix(2000, 0), full.Name)
	if err := backup.Verify(t.Context(), dir, last); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{filepath.Join(string(dir), full.Name, backup.FileName(0)), backup.InfoObject(string(dir), full.Name)} {
		if err := os.Truncate(file, 5); err != nil {
			t.Fatal(err)
		}
		if err := backup.Verify(t.Context(), dir, last); err == nil || !strings.Contains(err.Error(), "volume data needs its part in backup "+full.Name) {
			t.Errorf("with a damaged %s: %v", file, err)
		}
	}
}

func TestSeal(t *testing.T) {
	t.Parallel()
	want := map[string]string{"service-key": "geheim"}
	sealed, err := backup.Seal("key", want)
	if err != nil || bytes.Contains(sealed.Data, []byte("geheim")) {
		t.Fatalf("sealed: %q, %v", sealed, err)
	}
	if got, err := backup.Unseal("key", *sealed); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := backup.Unseal("another", *sealed); err == nil {
		t.Error("another key opens them")
	}
}
