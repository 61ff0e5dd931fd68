package images

import (
	"slices"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

func TestOnlyRedisStaysOnDebian12(t *testing.T) {
	t.Parallel()
	db := Extra{Name: "db", Sources: fstest.MapFS{"db/Containerfile": {}}}
	set, err := load4test(t, binaries()).Including([]Extra{db, db}, nil)
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, image := range append([]Image{set.Node}, set.Services...) {
		base := set.Base
		if image.Base != nil {
			base = *image.Base
		}
		if base.Release() != image.Release() || base.Release() != ReleaseOf(image.Name) {
			t.Errorf("%s is listed for %s, and built on %s", image.Name, image.Release(), base.Release())
		}
		got = append(got, image.Listed()+" on "+base.Name)
	}

	want := []string{
		"trixie:node on base-trixie", "trixie:db on base-trixie", "trixie:etcd on base-trixie",
		"trixie:haproxy on base-trixie", "trixie:keepalived on base-trixie", "redis on base",
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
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
