package images

import (
	"slices"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

// onTrixie returns the images of a stack with one image on Debian 13, and that image.
func onTrixie(t *testing.T, packages Packages) (*Set, Image) {
	t.Helper()
	db := Extra{Name: "db", Sources: fstest.MapFS{"db/Containerfile": {}}, Suite: Trixie}
	set, err := load4test(t, binaries()).Including([]Extra{db, db}, packages)
	if err != nil {
		t.Fatal(err)
	}
	return set, set.Services[0]
}

func TestOtherSuiteKeepsNames(t *testing.T) {
	t.Parallel()
	for _, packages := range []Packages{nil, testPackages} {
		usual := load4test(t, binaries()).With(packages)
		set, db := onTrixie(t, append(slices.Clone(packages), Package{Image: "trixie:db", Name: "openssl", New: "3.5"}))
		if d := cmp.Diff(append([]Image{usual.Base, usual.Node}, usual.Services...), append([]Image{set.Base, set.Node}, set.Services[1:]...)); d != "" {
			t.Errorf("the other images changed:\n%s", d)
		}
		if db.Base.Name != "base-trixie" || db.Base.Release() != Trixie || set.Base.Release() != Suite {
			t.Errorf("the bases are %s on %s, and %s on %s", db.Base.Name, db.Base.Release(), set.Base.Name, set.Base.Release())
		}
	}
}

func TestNamesFollowTheirSuite(t *testing.T) {
	t.Parallel()
	usual, before := onTrixie(t, nil)
	for image, want := range map[string][2]bool{Common: {false, false}, "trixie:db": {false, true}, "trixie:all": {true, true}} {
		set, after := onTrixie(t, Packages{{Image: image, Name: "openssl", New: "3"}})
		if got := [2]bool{after.Base.Ref != before.Base.Ref, after.Ref != before.Ref}; got != want {
			t.Errorf("a package of %s: the base and the image changed: %v, want %v", image, got, want)
		}
		if changed := set.Ref(Proxy) != usual.Ref(Proxy); changed != want[0] {
			t.Errorf("a package of %s: the proxy changed: %t", image, changed)
		}
	}
}

func TestSuitesShareNoPackages(t *testing.T) {
	t.Parallel()
	got := Join(map[string][]Package{
		"redis":        {{Name: "openssl", New: "3.0"}},
		"trixie:db":    {{Name: "openssl", New: "3.5"}, {Name: "patroni", New: "4"}},
		"trixie:files": {{Name: "openssl", New: "3.5"}},
	})
	want := Packages{{Image: Common, Name: "openssl", New: "3.0"}, {Image: "trixie:all", Name: "openssl", New: "3.5"}, {Image: "trixie:db", Name: "patroni", New: "4"}}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
	if read, err := ParsePackages("file", got.String()); err != nil || !slices.Equal(read, got) {
		t.Errorf("read %v, %v", read, err)
	}
	if changed := got.Since(want[:1]); len(changed) > 0 {
		t.Errorf("the first image on Debian 13 updates %v", changed)
	}
}
