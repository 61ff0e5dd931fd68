package postgres

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyMoreDataIsProgress(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	growth := Growth{Folder: t.TempDir(), Log: slog.New(slog.NewTextHandler(&log, nil))}
	for _, mib := range []int{2, 2, 1, 2, 4} {
		if err := os.WriteFile(filepath.Join(growth.Folder, "table"), make([]byte, mib<<20), 0o600); err != nil {
			t.Fatal(err)
		}
		growth.Report(t.Context())
	}
	got := strings.Join(Grown(log.String()), ", ")
	if want := `msg=starting data="2 MiB", msg=starting data="4 MiB"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
