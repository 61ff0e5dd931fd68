package volumebackups

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"devctl/internal/backup"
)

func TestFillReplacesNothing(t *testing.T) {
	t.Parallel()
	n := &node{dir: t.TempDir(), services: services{output: func(context.Context, string, ...string) (string, error) { return "", nil }}}
	v := backup.Volume{Name: "data", Snapshot: "0123abcd"}
	if err := n.fill(t.Context(), v); err == nil {
		t.Error("a volume is created without a copy")
	}
	for _, content := range []string{"first", "second"} {
		staged := filepath.Join(n.staged(v), top)
		if err := errors.Join(os.MkdirAll(staged, 0o700), os.WriteFile(staged+"/note", []byte(content), 0o600), n.fill(t.Context(), v)); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(filepath.Join(n.dir, "data", top, "note")); string(got) != "first" {
			t.Errorf("after the %s copy: %q, %v", content, got, err)
		}
	}
}
