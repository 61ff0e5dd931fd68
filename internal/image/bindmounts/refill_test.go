package bindmounts

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// anonymous is a volume at /app/modules.
type anonymous struct {
	t      *testing.T
	top    string
	shared bool
	flush  error
}

// newAnonymous starts a first image, and fills the volume as podman does.
func newAnonymous(t *testing.T, first tree) *anonymous {
	v := &anonymous{t: t, top: filepath.Join(t.TempDir(), "_data")}
	must(t, v.start(imageWith(t, first)))
	must(t, os.Mkdir(v.top, 0o755))
	first.write(t, v.top)
	return v
}

func imageWith(t *testing.T, files tree) string {
	image := t.TempDir()
	files.write(t, filepath.Join(image, "app/modules"))
	return image
}

func (v *anonymous) start(image string) error {
	last, err := readFilling(v.top)
	must(v.t, err)
	r := Refill{Volume: "web.app.modules", Image: image, Folder: "/app/modules", Shared: v.shared}
	return r.from(image, v.top, last, merger{log: slog.New(slog.DiscardHandler), flush: func() error { return v.flush }})
}

func (v *anonymous) expect(want tree) {
	v.t.Helper()
	if diff := cmp.Diff(want, read(v.t, v.top)); diff != "" {
		v.t.Errorf("the volume (-want +got):\n%s", diff)
	}
}

func TestRefill(t *testing.T) {
	t.Parallel()
	const conflict = "the image changes /app/modules/db, but the service has written to that file"
	for name, tc := range map[string]struct {
		first, written, second, want tree
		shared                       bool
		refusal                      string
	}{
		"new dependencies":        {first: tree{"a": "1", "d/b": "1"}, second: tree{"a": "2", "e/c": "2"}, want: tree{"a": "2", "e/c": "2"}},
		"a cache stays":           {first: tree{"a": "1"}, written: tree{".cache/x": "own"}, second: tree{"a": "2"}, want: tree{"a": "2", ".cache/x": "own"}},
		"the image has no files":  {written: tree{"db": "own"}, want: tree{"db": "own"}},
		"it gets its first files": {second: tree{"a": "2"}, want: tree{"a": "2"}},
		"a seed is unchanged":     {first: tree{"db": "seed"}, written: tree{"db": "own"}, second: tree{"db": "seed"}, want: tree{"db": "own"}},
		"a folder becomes a file": {first: tree{"a/b": "1"}, second: tree{"a": "2"}, want: tree{"a": "2"}},
		"a file becomes a folder": {first: tree{"a": "1"}, second: tree{"a/b": "2"}, want: tree{"a/b": "2"}},
		"a seed changes": {
			first: tree{"a": "1", "db": "seed"}, written: tree{"db": "own"}, second: tree{"a": "2", "db": "other"},
			want: tree{"a": "1", "db": "own"}, refusal: conflict,
		},
		"a seed is removed": {
			first: tree{"db": "seed", "index": "1"}, written: tree{"db": "own"},
			want: tree{"db": "own", "index": "1"}, refusal: conflict,
		},
		"a seed is added":       {written: tree{"db": "own"}, second: tree{"db": "seed"}, want: tree{"db": "own"}, refusal: conflict},
		"two versions share it": {first: tree{"a": "1"}, second: tree{"a": "2"}, want: tree{"a": "1"}, shared: true, refusal: "start-first"},
		"they share the same":   {first: tree{"a": "1"}, second: tree{"a": "1"}, want: tree{"a": "1"}, shared: true},
	} {
		t.Run(name, func(t *testing.T) {
			v := newAnonymous(t, tc.first)
			v.shared = tc.shared
			before := read(t, tc.written.write(t, v.top))

			err := v.start(imageWith(t, tc.second))
			if (err != nil) != (tc.refusal != "") || !strings.Contains(fmt.Sprint(err), tc.refusal) {
				t.Errorf("got %v, want %q", err, tc.refusal)
			}
			v.expect(tc.want)

			must(t, v.start(imageWith(t, tc.first))) // a rollback
			v.expect(before)
		})
	}
}

func TestRollbackStartsAfterANewVersionHasWritten(t *testing.T) {
	t.Parallel()
	v := &anonymous{t: t, top: filepath.Join(t.TempDir(), "_data")}
	first := tree{"a": "1", "db": "seed"}
	served := imageWith(t, first)
	must(t, v.start(served))
	first.write(t, v.top)

	must(t, v.start(imageWith(t, tree{"a": "2", "db": "other"})))
	tree{"db": "own"}.write(t, v.top)
	for range 2 { // also after a reboot
		must(t, v.start(served))
		v.expect(tree{"a": "2", "db": "own"})
	}

	if v.start(imageWith(t, tree{"a": "3", "db": "third"})) == nil {
		t.Error("a new image has started without its files")
	}
}

func TestRollbackAfterAnInterruptedRefill(t *testing.T) {
	t.Parallel()
	first := tree{"a": "1", "b": "1", "gone": "1"}
	v := newAnonymous(t, first)
	v.flush = errors.New("power failure")
	if v.start(imageWith(t, tree{"a": "2", "b": "2", "new": "2"})) == nil {
		t.Fatal("the refill has ended")
	}
	tree{"b": "1"}.write(t, v.top)

	v.flush = nil
	must(t, v.start(imageWith(t, first)))
	v.expect(first)
}

func TestRefillKeepsTheImagesAttributes(t *testing.T) {
	t.Parallel()
	v := newAnonymous(t, tree{"bin/tool": "1", "lib/a": "1"})
	image := imageWith(t, tree{"bin/tool": "2", "store/a": "2"})
	tool, built := filepath.Join(image, "app/modules/bin/tool"), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	must(t, errors.Join(os.Chmod(tool, 0o775), os.Chtimes(tool, built, built), os.Symlink("store", filepath.Join(image, "app/modules/lib"))))

	must(t, v.start(image))
	info, err := os.Stat(filepath.Join(v.top, "bin/tool"))
	must(t, err)
	if info.Mode() != 0o775 || !info.ModTime().Equal(built) {
		t.Errorf("the tool has the mode %s and the time %s", info.Mode(), info.ModTime())
	}
	if target, err := os.Readlink(filepath.Join(v.top, "lib")); target != "store" {
		t.Errorf("the link leads to %q: %v", target, err)
	}

	must(t, v.start(imageWith(t, tree{"lib/a": "1"})))
	v.expect(tree{"lib/a": "1"})
}

func TestRefillReadsNothingOutsideTheImage(t *testing.T) {
	t.Parallel()
	v := newAnonymous(t, nil)
	image := t.TempDir()
	must(t, os.Symlink(filepath.Join(imageWith(t, tree{"key": "of the node"}), "app"), filepath.Join(image, "app")))
	must(t, v.start(image))
	v.expect(tree{})
}
