package owndisk

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"devctl/internal/base/filelock"
	"devctl/test/poll"
)

const smallSize = 32 << 20

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// smallDisk returns a data directory on a disk with ext4 and 64 MiB. Only the test's own thread sees its mounts.
func smallDisk(t *testing.T) string {
	t.Helper()
	disk := t.TempDir()
	runtime.LockOSThread()
	must(t, unix.Unshare(unix.CLONE_NEWNS))
	must(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	must(t, Mount(t.Context(), disk, 2*smallSize, slog.Default()))
	t.Cleanup(func() { must(t, unix.Unmount(disk, unix.MNT_DETACH)) })
	must(t, os.Mkdir(disk+"/etcd", 0o700))
	return disk + "/etcd"
}

// mount retries, as etcd's unit does. It only succeeds when the last loop device is released.
func mount(t *testing.T, dir string) {
	t.Helper()
	poll.Until(t, "the mount", func() error { return Mount(t.Context(), dir, smallSize, slog.Default()) })
}

func write(t *testing.T, name string, data []byte) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(name), 0o700))
	file, err := os.Create(name)
	must(t, err)
	_, err = file.Write(data)
	must(t, errors.Join(err, file.Sync(), file.Close()))
}

func wantData(t *testing.T, name string, want []byte) {
	t.Helper()
	if got, err := os.ReadFile(name); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%s has %.20q, want %.20q: %v", name, got, want, err)
	}
}

// keepFull fills a disk, and takes each block that becomes free until the test ends.
func keepFull(t *testing.T, name string) {
	file, err := os.Create(name)
	must(t, err)
	fill := func() (err error) {
		for block := make([]byte, 4096); err == nil; {
			_, err = file.Write(block)
		}
		return err
	}
	if err := fill(); !errors.Is(err, unix.ENOSPC) {
		t.Fatal(err)
	}
	var writing sync.WaitGroup
	writing.Go(func() {
		defer file.Close()
		for pace := time.Tick(time.Millisecond); t.Context().Err() == nil; <-pace {
			_ = fill() // it always ends with a full disk
		}
	})
	t.Cleanup(writing.Wait)
}

func TestFullDisk(t *testing.T) {
	dir := smallDisk(t)
	mount(t, dir)
	keepFull(t, dir+"-upload")
	for round := range byte(3) {
		log := bytes.Repeat([]byte{'a' + round}, smallSize*2/3)
		write(t, dir+"/member/log", log)
		must(t, unix.Unmount(dir, 0)) // a reboot
		mount(t, dir)
		wantData(t, dir+"/member/log", log)
		must(t, os.Remove(dir+"/member/log"))
	}
}

func TestRestoredDataMovesIn(t *testing.T) {
	dir := smallDisk(t)
	for _, step := range []struct{ data, folder string }{
		{"on a new machine", memberDir},
		{"next to older data", memberDir},
		{"after an interruption", seedDir + "/" + memberDir},
	} {
		write(t, filepath.Join(dir, step.folder, "db"), []byte(step.data))
		mount(t, dir)
		mount(t, dir) // etcd restarts
		wantData(t, dir+"/member/db", []byte(step.data))
		must(t, unix.Unmount(dir, 0))
		if left, err := os.ReadDir(dir); len(left) != 1 {
			t.Fatalf("%s, the plain directory has %v: %v", step.data, left, err)
		}
	}
}

func TestOneMountAtATime(t *testing.T) {
	dir := smallDisk(t)
	sameVolume := dir + "-next"
	must(t, os.Mkdir(sameVolume, 0o700))
	must(t, unix.Mount(dir, sameVolume, "", unix.MS_BIND, ""))
	mount(t, dir)
	if err := Mount(t.Context(), sameVolume, smallSize, slog.Default()); !errors.Is(err, filelock.ErrHeld) {
		t.Errorf("the second mount returns %v", err)
	}
}
