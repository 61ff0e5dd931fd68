package reserve

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// smallDisk returns a folder with 300 MiB. Only the test's own thread sees it.
func smallDisk(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	runtime.LockOSThread()
	must(t, unix.Unshare(unix.CLONE_NEWNS))
	must(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	must(t, unix.Mount("small", dir, "tmpfs", 0, "size=300m"))
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	return dir
}

func TestFullDisk(t *testing.T) {
	dir, log := smallDisk(t), slog.New(slog.DiscardHandler)
	create := func(name string) *os.File {
		name = filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(name), 0o700))
		file, err := os.Create(name)
		must(t, err)
		t.Cleanup(func() { _ = file.Close() })
		return file
	}
	wantFree := func(when string, want int64) {
		t.Helper()
		if free, err := freeSpace(dir); err != nil || free != want {
			t.Fatalf("%s, %d bytes are free, want %d: %v", when, free, want, err)
		}
	}
	must(t, errors.Join(Release(dir, log), extendDatabase(dir)))
	wantFree("before etcd's first start", 300<<20)

	database := create(databaseFile)
	must(t, errors.Join(extendDatabase(dir), fillSpare(dir), Release(dir, log)))
	const rest = 300<<20 - growth - part
	wantFree("with a reserve", rest)
	if info, err := database.Stat(); err != nil || info.Size() != 0 {
		t.Fatalf("the database has changed: %+v, %v", info, err)
	}

	must(t, allocate(create("upload"), rest))
	must(t, fillSpare(dir))
	wantFree("after a large upload", 0)
	must(t, database.Truncate(growth)) // as etcd grows it
	_, err := database.WriteAt([]byte("page"), growth-4)
	must(t, err)

	must(t, errors.Join(Release(dir, log), fillSpare(dir)))
	wantFree("when etcd starts again", part)
}
