package bindmounts

import (
	"archive/tar"
	"bytes"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/images"
)

// tree has the content of files by name. An empty content removes a file or a folder.
type tree map[string]string

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (files tree) write(t *testing.T, dir string) string {
	t.Helper()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if must(t, os.RemoveAll(file)); text != "" {
			must(t, os.MkdirAll(filepath.Dir(file), 0o755))
			must(t, os.WriteFile(file, []byte(text), 0o644))
		}
	}
	return dir
}

func read(t *testing.T, dir string) tree {
	t.Helper()
	out := tree{}
	must(t, Walk(images.Copy{Source: dir}, func(name string, info fs.FileInfo) error {
		if !info.Mode().IsRegular() || name == recordFile {
			return nil
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		out[name] = string(text)
		return err
	}))
	return out
}

// deploy packs and unpacks files, and merges them into a volume.
func deploy(t *testing.T, files tree, volume string) error {
	t.Helper()
	var archive bytes.Buffer
	_, err := Pack(t.Context(), &archive, []images.Copy{{Source: files.write(t, t.TempDir())}})
	must(t, err)
	unpacked := t.TempDir()
	must(t, unpack(&archive, unpacked))
	root, err := os.OpenRoot(volume)
	must(t, err)
	defer root.Close()
	return merger{root, slog.New(slog.DiscardHandler), func() error { return nil }}.merge(filepath.Join(unpacked, "1"))
}

func TestMerge(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ first, written, second, want tree }{
		"new code":                  {tree{"a": "1", "d/b": "1"}, nil, tree{"a": "2", "e/c": "2"}, tree{"a": "2", "e/c": "2"}},
		"an upload":                 {tree{"d/a": "1"}, tree{"d/up": "own"}, tree{"b": "2"}, tree{"b": "2", "d/up": "own"}},
		"the service edits":         {tree{"a": "1"}, tree{"a": "own"}, tree{"a": "1", "b": "2"}, tree{"a": "own", "b": "2"}},
		"the service removes":       {tree{"a": "1", "d/b": "1"}, tree{"a": "", "d": ""}, tree{"a": "1", "d/b": "2"}, tree{"d/b": "2"}},
		"both edit":                 {tree{"a": "1"}, tree{"a": "own", "a.~1~": "old"}, tree{"a": "2"}, tree{"a": "2", "a.~1~": "old", "a.~2~": "own"}},
		"both create":               {tree{}, tree{"a": "own"}, tree{"a": "2"}, tree{"a": "2", "a.~1~": "own"}},
		"an edited file is removed": {tree{"a": "1"}, tree{"a": "own"}, tree{}, tree{"a": "own"}},
		"a folder becomes a file":   {tree{"a/b": "1"}, tree{"a/up": "own"}, tree{"a": "2"}, tree{"a": "2", "a.~1~/up": "own"}},
		"a file becomes a folder":   {tree{"a": "1"}, nil, tree{"a/b": "2"}, tree{"a/b": "2"}},
		"after an interruption":     {tree{"a": "1", "b": "1"}, tree{"a": "2", temporaryFile: "half"}, tree{"a": "2", "b": "2"}, tree{"a": "2", "b": "2"}},
		"a damaged record":          {tree{"a": "1"}, tree{"a": "own", recordFile: "{"}, tree{"a": "2"}, tree{"a": "own"}},
		"a volume with only data":   {nil, tree{"table": "own"}, tree{"table": "laptop", "b": "2"}, tree{"table": "own"}},
	} {
		volume := t.TempDir()
		if tc.first != nil {
			must(t, deploy(t, tc.first, volume))
		}
		must(t, deploy(t, tc.second, tc.written.write(t, volume)))
		if diff := cmp.Diff(tc.want, read(t, volume)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestLinksLeadNowhere(t *testing.T) {
	t.Parallel()
	outside, volume := t.TempDir(), t.TempDir()
	must(t, deploy(t, tree{"d/a": "1"}, volume))
	must(t, os.Symlink(outside, filepath.Join(tree{"d": ""}.write(t, volume), "d")))
	if deploy(t, tree{"d/a": "2"}, volume) == nil {
		t.Error("a merge follows a link out of the volume")
	}
	for name, headers := range map[string][]tar.Header{
		"a part that is a link": {{Name: "1", Typeflag: tar.TypeSymlink, Linkname: outside}},
		"a file behind a link":  {{Name: "1/", Typeflag: tar.TypeDir}, {Name: "1/l", Typeflag: tar.TypeSymlink, Linkname: outside}, {Name: "1/l/a"}},
	} {
		var archive bytes.Buffer
		out := tar.NewWriter(&archive)
		for _, h := range headers {
			must(t, out.WriteHeader(&h))
		}
		if must(t, out.Close()); unpack(&archive, t.TempDir()) == nil {
			t.Errorf("%s is unpacked", name)
		}
	}
	if found := read(t, outside); len(found) > 0 {
		t.Errorf("written outside: %v", found)
	}
}

func TestCheckoutsHaveOneHash(t *testing.T) {
	t.Parallel()
	hash := func(files tree, mode fs.FileMode) string {
		dir := files.write(t, t.TempDir())
		must(t, os.Chmod(filepath.Join(dir, "a"), mode))
		must(t, os.Chmod(dir, mode|mode&0o444>>2)) // the same umask
		sum, err := Pack(t.Context(), io.Discard, []images.Copy{{Source: dir, Hollow: []string{"data"}}})
		must(t, err)
		return sum
	}
	first := hash(tree{"a": "1", "data/x": "1"}, 0o644)
	if hash(tree{"a": "1", "data/y": "2", ".git/HEAD": "x"}, 0o600) != first {
		t.Error("another checkout has another hash")
	}
	if hash(tree{"a": "2", "data/x": "1"}, 0o644) == first || hash(tree{"a": "1", "data/x": "1"}, 0o755) == first {
		t.Error("another file has the same hash")
	}
}

// TestPrivateFiles checks that a web server cannot show a file that it could not read under Docker either.
func TestPrivateFiles(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ folder, file, want fs.FileMode }{
		{0o755, 0o600, 0o600}, {0o775, 0o750, 0o700}, {0o775, 0o664, 0o644}, {0o700, 0o600, 0o644}, {0o750, 0o750, 0o755},
	} {
		source, unpacked := tree{".env": "secret"}.write(t, t.TempDir()), t.TempDir()
		must(t, os.Chmod(source, tc.folder))
		must(t, os.Chmod(filepath.Join(source, ".env"), tc.file))
		var archive bytes.Buffer
		_, err := Pack(t.Context(), &archive, []images.Copy{{Source: source}})
		must(t, err)
		must(t, unpack(&archive, unpacked))
		info, err := os.Stat(filepath.Join(unpacked, "1", ".env"))
		if must(t, err); info.Mode() != tc.want {
			t.Errorf("%o in a folder with %o becomes %o, want %o", tc.file, tc.folder, info.Mode(), tc.want)
		}
	}
}

func TestWalkLeavesOutExcludedPaths(t *testing.T) {
	t.Parallel()
	c := images.Copy{
		Source:      tree{"a": "1", "logo": "1", "covered": "1", "theme/b": "1"}.write(t, t.TempDir()),
		Hollow:      []string{"covered", "logo", "theme"},
		MountPoints: []string{"covered"},
	}
	var names []string
	must(t, Walk(c, func(name string, _ fs.FileInfo) error {
		names = append(names, name)
		return nil
	}))
	if diff := cmp.Diff([]string{".", "a", "covered", "theme"}, names); diff != "" {
		t.Errorf("the names (-want +got):\n%s", diff)
	}
}
