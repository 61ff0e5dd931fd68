package volumebackups

import (
	"errors"
	"io"
	"os"
	"slices"
	"testing"
	"time"

	"devctl/internal/backup"
	"devctl/internal/base/lists"
)

func TestPathsWithRestic(t *testing.T) {
	const odd = `2026/$HOME [1]*? \.pdf`
	const similar = `2026/$HOME 1ab .pdf` // the other one matches it, as a pattern
	r := newRig(t, "uploads")
	tree{odd: "1", similar: "2", "20266": "3"}.write(t, r.path("uploads"))
	r.backUp(time.Time{})
	must(0, os.RemoveAll(r.path("uploads", "2026")))

	v, _ := r.last.Volume("uploads")
	job := func(step Step, path string) Job { return Job{Step: step, Volumes: []backup.Volume{v}, Path: path} }
	data := func(w io.Writer) error { return backup.CopyVolume(t.Context(), w, r.place, r.last.Name, v.Name) }
	send := r.taker.Send

	merge, replaces, err := send.Pick(t.Context(), job(Pick, odd), data)
	if replaces || merge.Stops || err != nil {
		t.Fatalf("pick: %v, %v", replaces, err)
	}
	files, err := send.List(t.Context(), job(List, "2026"), data)
	paths := lists.Map(files, func(f File) string { return f.Path })
	if err != nil || !slices.Equal(paths, []string{"2026", similar, odd}) {
		t.Errorf("it lists %q, %v", paths, err)
	}
	if err := send.Run(t.Context(), merge, nil); err != nil {
		t.Fatal(err)
	}
	tree{odd: "1", "20266": "3"}.check(t, r.path("uploads"))

	if _, _, err := send.Pick(t.Context(), job(Pick, "2026/*"), data); !errors.Is(err, ErrNoPath) {
		t.Errorf("a pattern gives %v", err)
	}
	if _, _, err := send.Pick(t.Context(), job(Pick, "../other"), data); err == nil {
		t.Error("a path leaves the volume")
	}
}

func TestCleanPath(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"a/b/": "a/b", "/a//b": "a/b", "./a": "a", "/": ".", "a/..": ".", "[x]*": "[x]*",
		"": "", "..": "", "/../a": "", "a/../../b": "", "a\x00": "", "latin\xe9": "",
	} {
		if got, err := CleanPath(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}
