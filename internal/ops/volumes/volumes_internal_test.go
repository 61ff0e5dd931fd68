package volumes

import (
	"archive/tar"
	"bytes"
	"testing"
)

func TestTopFolderOf(t *testing.T) {
	t.Parallel()
	entry := func(name string, uid int, mode int64) tar.Header {
		return tar.Header{Name: name, Uid: uid, Gid: uid + 1, Mode: mode}
	}
	link := tar.Header{Name: "pg_wal", Typeflag: tar.TypeSymlink, Linkname: "/wal", Mode: 0o777}
	for name, tc := range map[string]struct {
		entries []tar.Header
		want    topFolder
	}{
		"in the archive": {[]tar.Header{entry("./", 5, 0o2770), entry("a", 7, 0o644)}, topFolder{5, 6, 0o2770, false}},
		"a database":     {[]tar.Header{entry("base/", 999, 0o700), entry("base/1", 7, 0o644), link}, topFolder{999, 1000, 0o700, true}},
		"for a group":    {[]tar.Header{entry("./a", 999, 0o640)}, topFolder{999, 1000, 0o750, true}},
		"uploads":        {[]tar.Header{entry("a.png", 33, 0o644), entry("README", 0, 0o644)}, topFolder{33, 34, 0o755, true}},
		"only of root":   {[]tar.Header{entry("README", 0, 0o644)}, topFolder{0, 0, 0o777, true}},
		"two users":      {[]tar.Header{entry("a", 5, 0o600), entry("b", 7, 0o600)}, topFolder{0, 0, 0o777, true}},
		"empty":          {nil, topFolder{0, 0, 0o755, true}},
	} {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		for _, h := range tc.entries {
			if err := w.WriteHeader(&h); err != nil {
				t.Fatal(err)
			}
		}
		if got := topFolderOf(&archive); got != tc.want {
			t.Errorf("%s: %+v, want %+v", name, got, tc.want)
		}
	}
}

func TestDiskOfACopyMayGoWhileAnotherOneStays(t *testing.T) {
	t.Parallel()
	one, both := []string{"data-3"}, []string{"data-3", "data-4"}
	replicated := Volume{Node: "data-3", Copies: []string{"data-3", "data-4"}}
	if !replicated.survives(one) || replicated.survives(both) || (Volume{Node: "data-3"}).survives(one) {
		t.Error("only a volume with a complete copy on another disk survives")
	}
}
