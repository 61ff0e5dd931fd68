package integrity

import (
	"bytes"
	"compress/gzip"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// newStore returns a store in podman's format. The layers web, api and stray build on base. Each has one file.
func newStore(t *testing.T) (dir string) {
	t.Helper()
	var record bytes.Buffer
	w := gzip.NewWriter(&record)
	_, _ = w.Write([]byte(`{"type":2,"payload":"AA=="}` + "\n" + `{"type":1,"name":"./bin/app","size":4}` + "\n"))
	_ = w.Close()
	files := map[string]string{
		"overlay-layers/layers.json": `[{"id":"base","diff-digest":"b"},{"id":"web","parent":"base","diff-digest":"w"},
			{"id":"api","parent":"base","diff-digest":"a"},{"id":"stray","parent":"base","diff-digest":"s"},
			{"id":"container","parent":"web"},{"id":"loading","diff-digest":"b","flags":{"incomplete":true}}]`,
		"overlay-images/images.json": `[{"id":"0","layer":"base"},{"id":"1","names":["web:1"],"layer":"web"},{"id":"2","layer":"api"}]`,
	}
	for _, id := range []string{"base", "web", "api", "stray"} {
		files["overlay-layers/"+id+".tar-split.gz"] = record.String()
		for _, name := range []string{"link", "lower", "diff/bin/app"} {
			files["overlay/"+id+"/"+name] = "full"
		}
	}
	dir = t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestDamage(t *testing.T) {
	t.Parallel()
	web := Image{ID: "1", Names: []string{"web:1"}, Top: "web"}
	for emptied, want := range map[string]Damage{
		"overlay/api/link":                {},
		"overlay/web/link":                {Reason: `podman's file "link" is empty`, Images: []Image{web}},
		"overlay/web/lower":               {Reason: `podman's file "lower" is empty`, Images: []Image{web}},
		"overlay-layers/web.tar-split.gz": {Reason: "its list of files is unreadable: EOF", Images: []Image{web}},
		"overlay/base/diff/bin/app": {
			Reason: `"/bin/app" has 0 of 4 bytes`,
			Images: []Image{web, {ID: "2", Top: "api"}, {ID: "0", Top: "base"}},
			Strays: [][]string{{"b", "s"}},
		},
	} {
		dir := newStore(t)
		s, err := Open(dir)
		if err := errors.Join(err, os.Truncate(filepath.Join(dir, emptied), 0)); err != nil {
			t.Fatal(err)
		}
		digests, found := s.Layers("web:1")
		if diff := cmp.Diff(want, s.Check(digests)); diff != "" || !found {
			t.Errorf("%s is empty (-want +got):\n%s", emptied, diff)
		}
	}
}
