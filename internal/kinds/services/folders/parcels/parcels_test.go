package parcels

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const resume = "Re\u0301sume\u0301.pdf"

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// pair returns two copies with the same parcels, as if Syncthing took no time.
func pair(t *testing.T) (a, b Mirror) {
	shared := t.TempDir()
	return Mirror{t.TempDir(), shared + "/parcels", shared + "/a"}, Mirror{t.TempDir(), shared + "/parcels", shared + "/b"}
}

func (m Mirror) write(name, content string, second int) error {
	file, at := filepath.Join(m.Files, name), time.Unix(int64(second), 123)
	_ = os.MkdirAll(filepath.Dir(file), 0o750) // the next call fails too
	return errors.Join(os.WriteFile(file, []byte(content), 0o640), os.Chtimes(file, at, at))
}

func (m Mirror) contents() map[string]string {
	out := map[string]string{}
	_ = filepath.Walk(m.Files, func(file string, info fs.FileInfo, _ error) error {
		text, _ := os.Readlink(file)
		if info.Mode().IsRegular() {
			content, _ := os.ReadFile(file)
			text = fmt.Sprint(info.ModTime().UnixNano(), " ", string(content))
		}
		out[strings.TrimPrefix(file, m.Files)] = fmt.Sprint(info.Mode(), " ", text)
		return nil
	})
	return out
}

// settle syncs until nothing changes, and checks that the copies are then equal.
func settle(t *testing.T, a, b Mirror) map[string]string {
	t.Helper()
	var err error
	for rounds, busy := 0, true; busy; rounds++ {
		if rounds == 8 {
			t.Fatalf("the copies keep changing: %v", err)
		}
		busy = false
		err = errors.Join(a.Sync(func() { busy = true }), b.Sync(func() { busy = true }))
	}
	if err != nil || !maps.Equal(a.contents(), b.contents()) {
		t.Fatalf("the copies differ: %v\n%q\n%q", err, a.contents(), b.contents())
	}
	return a.contents()
}

func TestRandomChangesReachTheOtherCopy(t *testing.T) {
	t.Parallel()
	names := []string{resume, "latin\xe9", "~syncthing~x.tmp", ".syncthing.notes", strings.Repeat("e\u0301", 85)}
	random := rand.New(rand.NewPCG(1, 2))
	pick := func() string { return names[random.IntN(len(names))] }
	a, b := pair(t)
	for round := range 40 {
		for change := range 4 { // those that do not fit the present files fail
			name := filepath.Join([]string{pick(), "plain", pick()}[:1+random.IntN(3)]...)
			switch file := filepath.Join(a.Files, name); random.IntN(7) {
			case 0, 1:
				_ = os.RemoveAll(file)
			case 2:
				_ = os.Rename(file, filepath.Join(a.Files, pick()))
			case 3:
				_ = os.Symlink("missing/target", file)
			case 4:
				_ = os.Chmod(file, 0o711)
			default:
				_ = a.write(name, fmt.Sprint(round), 4*round+change)
			}
		}
		if want := a.contents(); !maps.Equal(settle(t, a, b), want) {
			t.Fatalf("round %d: got %q, want %q", round, a.contents(), want)
		}
		a, b = b, a
	}
}

func TestConflictKeepsBothVersions(t *testing.T) {
	t.Parallel()
	for _, laterFirst := range []bool{true, false} {
		a, b := pair(t)
		must(t, a.write(resume, "earlier", 1), b.write(resume, "later", 2))
		if laterFirst {
			a, b = b, a
		}
		got := settle(t, a, b)
		if !strings.HasSuffix(got["/"+resume], "later") || !strings.Contains(fmt.Sprint(got), "earlier") {
			t.Errorf("got %q", got)
		}
	}
}

func TestLossesDeleteNothing(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	must(t, a.write("plain/"+resume, "text", 1))
	want := settle(t, a, b)
	for _, lost := range []string{a.Index, a.Parcels} {
		must(t, os.RemoveAll(lost))
		if got := settle(t, a, b); !maps.Equal(got, want) {
			t.Errorf("without %s: got %q, want %q", lost, got, want)
		}
	}
	must(t, os.Truncate(filepath.Join(a.Parcels, parcelName("plain/"+resume)), 10))
	if err := a.Sync(func() {}); err == nil || !maps.Equal(a.contents(), want) {
		t.Errorf("with a damaged parcel: got %q, %v", a.contents(), err)
	}
}

func TestOnlyOldTemporaryFilesAreRemoved(t *testing.T) {
	t.Parallel()
	a, _ := pair(t)
	must(t, a.write(".syncthing.old.tmp", "", 1), a.write(".syncthing.new.tmp", "", int(time.Now().Unix())))
	must(t, a.write("plain", "", 1), a.Sync(func() { t.Error("one of these files gets a parcel") }))
	if got := a.contents(); len(got) != 3 || got["/.syncthing.old.tmp"] != "" {
		t.Errorf("got %q", got)
	}
}
