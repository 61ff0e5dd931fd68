package images

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var testPackages = Packages{
	{Image: Common, Name: "openssl", Old: "3.0.17-1~deb12u2", New: "3.0.18-1~deb12u1"},
	{Image: "node", Name: "libpod", New: "4.3.1+ds1-8+deb12u1+b3"},
	{Image: "redis", Name: "redis", New: "5:7.0.15-1~deb12u5"},
}

func TestPackagesFile(t *testing.T) {
	t.Parallel()
	text := testPackages.String()
	if !strings.HasSuffix(text, "\nall openssl 3.0.18-1~deb12u1 3.0.17-1~deb12u2\nnode libpod 4.3.1+ds1-8+deb12u1+b3\nredis redis 5:7.0.15-1~deb12u5\n") {
		t.Errorf("the file is\n%s", text)
	}
	read, err := ParsePackages("file", text)
	if d := cmp.Diff(testPackages, read); d != "" || err != nil {
		t.Errorf("%v, read (-want +got):\n%s", err, d)
	}
	for _, bad := range []string{"redis openssl", "redis openssl 1 2 3", "<<<<<<< HEAD", "redis openssl \x1b[31m"} {
		if _, err := ParsePackages("Pulumi.local.packages", "# a comment\n"+bad+"\n"); err == nil || !strings.HasPrefix(err.Error(), "read Pulumi.local.packages:2: ") {
			t.Errorf("%q: error %v", bad, err)
		}
	}
}

func TestJoin(t *testing.T) {
	t.Parallel()
	got := Join(map[string][]Package{
		"redis":   {{Name: "openssl", New: "2"}, {Name: "redis", New: "7"}, {Name: "zlib", New: "1"}},
		"haproxy": {{Name: "openssl", New: "2"}, {Name: "zlib", New: "2"}},
	})
	want := Packages{
		{Image: Common, Name: "openssl", New: "2"}, {Image: "haproxy", Name: "zlib", New: "2"}, {Image: "redis", Name: "redis", New: "7"}, {Image: "redis", Name: "zlib", New: "1"},
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

func TestSince(t *testing.T) {
	t.Parallel()
	openssl := testPackages[0]
	if d := cmp.Diff(Packages{openssl}, testPackages.Since(nil)); d != "" {
		t.Errorf("the first update: %s", d)
	}
	before := Packages{{Image: Common, Name: "openssl", New: "3.0.16"}, testPackages[1], {Image: "redis", Name: "redis", New: "5:7.0.15-1~deb12u4"}}
	want := Packages{{Image: Common, Name: "openssl", Old: "3.0.16", New: openssl.New}, {Image: "redis", Name: "redis", Old: "5:7.0.15-1~deb12u4", New: "5:7.0.15-1~deb12u5"}}
	if d := cmp.Diff(want, testPackages.Since(before)); d != "" {
		t.Errorf("a later update: %s", d)
	}
	one := Packages{{Image: "redis", Name: "openssl", New: "3.0.16"}}
	if d := cmp.Diff(want[:1], testPackages.Since(one)); d != "" {
		t.Errorf("only one image had it: %s", d)
	}
	if again := testPackages.Since(testPackages); len(again) > 0 {
		t.Errorf("the same packages changed: %v", again)
	}
}

// TestNamesFollowPackages checks that new versions only rebuild the images that contain them.
func TestNamesFollowPackages(t *testing.T) {
	t.Parallel()
	set := load4test(t, binaries())
	unwritten, before := set.With(nil), set.With(testPackages)
	if d := cmp.Diff(set, unwritten); d != "" {
		t.Errorf("without packages, the names changed: %s", d)
	}
	refs := func(set *Set) map[string]string {
		all := map[string]string{}
		for _, image := range append([]Image{set.Base, set.Node}, set.Services...) {
			all[image.Name] = image.Ref
		}
		return all
	}
	for name, want := range map[string][]string{
		"redis":       {"redis"},
		Common:        {"redis"},
		"trixie:node": {"node"},
		"trixie:all":  {"base-trixie", "haproxy", "keepalived", "node"},
	} {
		after := set.With(append(slices.Clone(testPackages), Package{Image: name, Name: "zlib", New: "1.3"}))
		old := refs(before)
		var changed []string
		for image, ref := range refs(after) {
			if ref != old[image] {
				changed = append(changed, image)
			}
		}
		slices.Sort(changed)
		if d := cmp.Diff(want, changed); d != "" || after.Store == before.Store {
			t.Errorf("a package of %s changed these images (-want +got):\n%s", name, d)
		}
	}
}
