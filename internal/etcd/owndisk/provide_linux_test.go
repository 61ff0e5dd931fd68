package owndisk

import (
	"bytes"
	"log/slog"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestProvide(t *testing.T) {
	dir := smallDisk(t)
	old := []byte("from the plain directory")
	write(t, dir+"/wal/1", old)

	if err := Provide(t.Context(), dir, 4*smallSize, slog.Default()); err == nil {
		t.Fatal("a file system that is larger than its disk is accepted")
	}
	wantData(t, dir+"/wal/1", old)
	if left, err := os.ReadDir(dir); len(left) != 1 {
		t.Fatalf("after the failure, the plain directory has %v: %v", left, err)
	}

	for _, c := range []struct{ size, want int64 }{
		{size: smallSize / 2, want: smallSize / 2},
		{size: smallSize, want: smallSize},
		{size: 4 * smallSize, want: smallSize},
		{size: smallSize * 3 / 4, want: smallSize * 3 / 4},
	} {
		must(t, Provide(t.Context(), dir, c.size, slog.Default()))
		wantData(t, dir+"/wal/1", old)

		var fs unix.Statfs_t
		must(t, unix.Statfs(dir, &fs))
		if got := int64(fs.Blocks) * fs.Bsize; got > c.want || got < c.want-6<<20 { // without the journal and the inodes
			t.Errorf("for %d MiB, it has %d, want about %d", c.size>>20, got>>20, c.want>>20)
		}
		must(t, unix.Unmount(dir, unix.MNT_DETACH))
	}

	keepFull(t, dir+"-upload")
	must(t, Provide(t.Context(), dir, smallSize*3/4, slog.Default()))
	write(t, dir+"/wal/2", bytes.Repeat([]byte{'a'}, smallSize/2))
}
