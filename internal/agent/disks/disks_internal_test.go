package disks

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"devctl/api"
	"devctl/internal/base/diskuse"
)

const (
	mib = 1 << 20
	gib = 1 << 30
)

var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestParts(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	in := func(name string) string { return filepath.Join(root, name) }
	write := func(name string, content []byte) {
		must(t, os.MkdirAll(filepath.Dir(in(name)), 0o700))
		must(t, os.WriteFile(in(name), content, 0o600))
	}
	for name, size := range map[string]int{
		"volumes/uploads/_data/a": 8, "volumes/.backups/uploads/a": 1, "snapshots/a": 1, "data/cache/a": 1,
		"images/store/overlay/base/diff/a": 3, "images/store/overlay/one/diff/a": 3, "images/store/overlay/two/diff/a": 4,
		"backups/1/a": 4, "logs/journal/a": 1, "logs/old/syslog": 3, "logs/mail": 1, "elsewhere": 1,
	} {
		noise := make([]byte, size*mib)
		rand.Read(noise)
		write(name, noise)
	}
	must(t, os.Link(in("backups/1/a"), in("backups/same")))
	write("images/store/overlay-containers/containers.json", []byte(`[{"names":["app-web-1"],"layer":"one"}]`))
	write("images/store/overlay-containers/volatile-containers.json",
		[]byte(`[{"names":["app-web-2"],"layer":"two"},{"names":["etcd"],"layer":"base"}]`))

	p := places{
		volumes: in("volumes"), data: in("data"), store: in("images/store"), logs: in("logs"),
		images: []string{in("images")}, backups: []string{in("backups"), in("none")}, own: []string{in("snapshots")},
	}
	want := []api.DiskPart{
		{Kind: api.DiskVolume, Name: "uploads", Size: 8 * mib},
		{Kind: api.DiskContainer, Name: "web", Size: 7 * mib},
		{Kind: api.DiskLogs, Name: in("logs/old/syslog"), Size: 5 * mib},
		{Kind: api.DiskBackups, Size: 4 * mib},
		{Kind: api.DiskImages, Size: 3 * mib},
		{Kind: api.DiskOwn, Size: 2 * mib},
		{Kind: api.DiskData, Name: "cache", Size: mib},
	}
	if diff := cmp.Diff(want, p.measure(t.Context(), root).Parts); diff != "" {
		t.Errorf("the parts are (-want +got):\n%s", diff)
	}
	if other := p.measure(t.Context(), "/proc").Parts; len(other) > 0 {
		t.Errorf("another disk has %+v", other)
	}
}

func TestSmallPartsAreAddedUp(t *testing.T) {
	t.Parallel()
	sizes := map[api.DiskPart]int64{}
	for n := range maxParts + 8 {
		sizes[api.DiskPart{Kind: api.DiskVolume, Name: fmt.Sprint(n)}] = int64(100-n) * mib
	}
	parts := largest(sizes)
	want := api.DiskPart{Kind: api.DiskVolume, Size: (90 + 83) * 4 * mib}
	if len(parts) != maxParts+1 || parts[maxParts] != want {
		t.Errorf("got %+v, want the end %+v", parts, want)
	}
}

func TestTrend(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		free []int64 // GiB at each hour
		want int
	}{
		"steady growth":             {[]int64{36, 35, 34, 33, 32, 31, 30}, 30},
		"with a quiet hour":         {[]int64{42, 40, 38, 38, 36, 33, 30}, 15},
		"too short to tell":         {[]int64{36, 35, 34, 33}, 0},
		"room for three days":       {[]int64{78, 77, 76, 75, 74, 73, 72}, 0},
		"a deploy":                  {[]int64{60, 60, 60, 60, 60, 60, 30}, 0},
		"an import of three hours":  {[]int64{90, 90, 90, 80, 60, 40, 30}, 0},
		"files that are deleted":    {[]int64{30, 29, 35, 34, 33, 32, 30}, 0},
		"it stays near the limit":   {[]int64{53, 52, 51, 50, 49, 48, 47, 48}, 72},
		"it ends when growth stops": {[]int64{36, 35, 34, 33, 32, 31, 30, 30, 30}, 0},
	} {
		var tr trend
		var got int
		for hour, free := range c.free {
			got = tr.hoursLeft(api.FullDisk{Size: 100 * gib, Free: free * gib}, noon.Add(time.Duration(hour)*time.Hour))
		}
		if got != c.want {
			t.Errorf("%s: %d hours are left, want %d", name, got, c.want)
		}
	}
}

// TestDiskFillsAndEmpties follows a disk of 10 GiB, whose reserve has two halves of 256 MiB.
func TestDiskFillsAndEmpties(t *testing.T) {
	t.Parallel()
	d := disk{folder: "/data", keepsReserve: true}
	for _, step := range []struct {
		name           string
		second         int
		free, released int64 // MiB
		due            string
		reported       bool
	}{
		{"a new disk", 0, 5000, 512, "keep-reserve /data", false},
		{"while the reserve is being created", 2, 4744, 256, "", false},
		{"nearly full", 100, 1500, 0, "tidy", true},
		{"full at once", 102, 10, 0, "", true},
		{"the import has not failed yet", 108, 10, 0, "", true},
		{"the second tidying", 110, 10, 0, "tidy", true},
		{"it has stayed full", 112, 10, 0, "release-reserve /data", true},
		{"the database starts", 200, 266, 256, "", true},
		{"a service has taken that too", 300, 0, 256, "", true},
		{"the last half stays", 400, 0, 256, "", true},
		{"a user has released it", 500, 256, 512, "", true},
		{"the reserve needs the new space", 600, 1900, 512, "keep-reserve /data", true},
		{"just above the limit", 700, 1600, 0, "", true},
		{"there is room", 800, 1800, 0, "", false},
	} {
		state := api.FullDisk{Size: 10 * gib, Free: step.free * mib, Released: step.released * mib}
		due := slices.Concat(d.update(state, noon.Add(time.Duration(step.second)*time.Second))...)
		if fmt.Sprint(due) != "["+step.due+"]" || d.nearly != step.reported {
			t.Errorf("%s: %q is due and reported is %v, want %q and %v", step.name, due, d.nearly, step.due, step.reported)
		}
	}
}

func TestReserve(t *testing.T) {
	t.Parallel()
	r := Reserve{dir: filepath.Join(t.TempDir(), reserveDir), half: mib}
	for _, step := range []struct {
		name    string
		do      func() error
		missing int64
	}{
		{"keep", r.Keep, 0}, {"release", r.Release, mib}, {"release again", r.Release, mib}, {"keep again", r.Keep, 0},
	} {
		must(t, step.do())
		if got := r.missing(); got != step.missing || !r.has(lastHalf) {
			t.Errorf("after %s, %d bytes are missing, want %d", step.name, got, step.missing)
		}
	}

	for size, want := range map[int64]int64{gib: 0, 2000 * mib: 100 * mib, 100 * gib: 256 * mib} {
		if got := halfOf(size); got != want {
			t.Errorf("a disk of %d MiB has halves of %d MiB, want %d", size/mib, got/mib, want/mib)
		}
	}
}

func TestReserveTakesSpaceOnEachFileSystem(t *testing.T) {
	t.Parallel()
	for name, fallocate := range map[string]func(int, uint32, int64, int64) error{
		"with fallocate":   unix.Fallocate,
		"without":          func(int, uint32, int64, int64) error { return unix.EOPNOTSUPP },
		"it only pretends": func(fd int, _ uint32, _, size int64) error { return unix.Ftruncate(fd, size) },
	} {
		dir := t.TempDir()
		must(t, allocate(filepath.Join(dir, "file"), mib, fallocate))
		device, _ := diskuse.FileSystem(dir)
		if got := diskuse.On(t.Context(), device, []string{dir}); got < mib {
			t.Errorf("%s: the file takes %d bytes", name, got)
		}
	}
}
