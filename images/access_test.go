package images

import (
	"os"
	"path/filepath"
	"testing"
)

func TestBuildsGetNoAccessFile(t *testing.T) {
	t.Parallel()
	b := Build{Context: t.TempDir(), Inline: "FROM scratch\nCOPY . .\n"}
	for name, text := range map[string]string{
		"prod-wiki.json": `{"format": 1, "stack": "prod", "controllers": ["203.0.113.1:9443"], "key": "private"}`,
		"package.json":   `{"name": "wiki", "key": "public"}`,
	} {
		if err := os.WriteFile(filepath.Join(b.Context, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	copied := t.TempDir()
	if err := b.Copy(t.Context(), copied); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"prod-wiki.json": false, "package.json": true} {
		if _, err := os.Stat(filepath.Join(copied, name)); (err == nil) != want {
			t.Errorf("the build has %s: %v, want %v", name, err == nil, want)
		}
	}
}
