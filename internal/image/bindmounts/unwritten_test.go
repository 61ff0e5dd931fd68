package bindmounts

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestFindWritten(t *testing.T) {
	t.Parallel()
	brought := tree{"a": "1", "d/b": "1"}
	fillers := map[string]func(t *testing.T) string{
		"a copy": func(t *testing.T) string {
			top := t.TempDir()
			must(t, deploy(t, brought, top))
			return top
		},
		"an image": func(t *testing.T) string { return newAnonymous(t, brought).top },
	}
	for name, tc := range map[string]struct {
		written tree
		want    error
	}{
		"untouched":      {},
		"a removed file": {written: tree{"a": ""}},
		"a changed file": {written: tree{"d/b": "2"}, want: errWritten},
		"a new file":     {written: tree{"d/e/upload": "own"}, want: errWritten},
	} {
		for filler, fill := range fillers {
			t.Run(filler+"/"+name, func(t *testing.T) {
				top := tc.written.write(t, fill(t))
				if err := findWritten(t.Context(), top, false); !errors.Is(err, tc.want) {
					t.Errorf("got %v, want %v", err, tc.want)
				}
			})
		}
	}
}

func TestFindWrittenInPlainVolumes(t *testing.T) {
	t.Parallel()
	top := filepath.Join(t.TempDir(), "_data")
	expect := func(what string, isFile bool, want error) {
		t.Helper()
		if err := findWritten(t.Context(), top, isFile); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", what, err, want)
		}
	}
	expect("a disk that is not mounted", false, fs.ErrNotExist)

	must(t, os.MkdirAll(filepath.Join(top, "mount/point"), 0o755))
	expect("only folders", false, nil)

	must(t, os.WriteFile(filepath.Join(top, "file"), nil, 0o644))
	expect("an empty file in a folder", false, errWritten)
	expect("a volume that is an empty file", true, nil)

	tree{"file": "own"}.write(t, top)
	expect("a volume that is a written file", true, errWritten)
}
