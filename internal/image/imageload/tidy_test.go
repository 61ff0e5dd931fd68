package imageload

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestTidy(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.loader.Dir, b.loader.Units = filepath.Join(b.dir, "archives"), filepath.Join(b.dir, "*.service")
	for name, text := range map[string]string{
		"store/redis:0": "", "store/redis:1": "", "store/redis:2": "", "redis.service": image,
		"archives/left.tar": "", "archives/loading.tar": "",
	} {
		file := filepath.Join(b.dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	yesterday := time.Now().AddDate(0, 0, -1)
	if err := os.Chtimes(filepath.Join(b.loader.Dir, "left.tar"), yesterday, yesterday); err != nil {
		t.Fatal(err)
	}
	if err := b.loader.Tidy(t.Context()); err != nil {
		t.Fatal(err)
	}
	left, _ := filepath.Glob(filepath.Join(b.dir, "*", "*"))
	for i, file := range left {
		left[i] = filepath.Base(file)
	}
	if want := []string{"loading.tar", "redis:0", "redis:2"}; !slices.Equal(left, want) { // a container uses redis:0
		t.Errorf("%q are left, want %q", left, want)
	}
}
