package daemon

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"

	"devctl/api"
	"devctl/units"
)

// shell runs a script that must succeed, and returns what it prints.
func shell(t *testing.T, script string, args ...string) string {
	t.Helper()
	out, err := output(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// blankDisk returns an unused disk on a loop device, and the file behind it. The device and the test's mounts end with the test,
// even if this is killed.
func blankDisk(t *testing.T) (d disk, file string) {
	t.Helper()
	runtime.LockOSThread() // only this thread and its child processes see the mounts
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Fatalf("create a mount namespace: %v", err)
	}
	file = filepath.Join(t.TempDir(), "disk")
	device := shell(t, `mount --make-rslave /; truncate --size 64M "$1"; losetup --find --show "$1"`, file)
	held, err := os.Open(device)
	shell(t, `losetup --detach "$1"`, device) // the kernel waits until it is closed
	if err != nil {
		t.Fatal(err)
	}
	d = disk{ID: "vol-1", Device: device, dir: filepath.Join(t.TempDir(), "volumes"), unused: true}
	t.Cleanup(func() {
		_ = unix.Unmount(d.dir, unix.MNT_DETACH)
		_ = held.Close()
	})
	return d, file
}

// serve runs a script in the disk's folder, after the check with which the units of services start.
func (d disk) serve(t *testing.T, script string) (string, error) {
	return output(t.Context(), "sh", "-c", strings.ReplaceAll(units.RequireDisk(d.ID), api.VolumesDir, d.dir)+`cd "$0" && `+script, d.dir)
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("error is %v, want %q", err, part)
	}
}

func TestDiskOutlivesItsMachine(t *testing.T) {
	t.Parallel()
	d, file := blankDisk(t)
	for range 2 { // the unit may start again
		if err := errors.Join(d.mount(t.Context()), d.grow(t.Context())); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := d.serve(t, "echo kept >data"); err != nil {
		t.Fatal(err)
	}
	for _, d.unused = range []bool{true, false} {
		shell(t, `umount "$1"`, d.dir)
		_, err := d.serve(t, "true")
		wantError(t, err, "disk vol-1 with the volumes is not mounted")
		if err := d.mount(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got, err := d.serve(t, "cat data"); got != "kept" {
			t.Errorf("the next machine reads %q: %v", got, err)
		}
	}

	d.GiB = 1
	wantError(t, d.grow(t.Context()), "it has only 0 of 1 GiB yet")
	// Growing a mounted file system needs a capability that test machines may lack.
	shell(t, `umount "$1"; truncate --size 1G "$2"; losetup --set-capacity "$3"; e2fsck -fp "$3"`, d.dir, file, d.Device)
	var fs unix.Statfs_t
	if err := errors.Join(d.grow(t.Context()), d.mount(t.Context()), unix.Statfs(d.dir, &fs)); err != nil || int64(fs.Blocks)*fs.Bsize < 800<<20 {
		t.Errorf("the file system has %d blocks of %d bytes: %v", fs.Blocks, fs.Bsize, err)
	}
}

// TestWrongDisks checks disks that must neither be formatted nor used.
func TestWrongDisks(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		prepare string
		unused  bool
		want    string
	}{
		"blank":   {"", false, "should contain volumes, but has no file system"},
		"damaged": {`mkfs.ext4 -q "$1"; wipefs --all "$1"`, false, "should contain volumes, but has no file system"},
		"empty":   {`mkfs.ext4 -q "$1"`, false, "does not contain the node's volumes"},
		"foreign": {`mkswap "$1"`, true, "mount: exit status"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, _ := blankDisk(t)
			d.unused = tc.unused
			shell(t, tc.prepare, d.Device)
			const signatures = `wipefs --no-act "$1"` // with their random IDs
			before := shell(t, signatures, d.Device)
			wantError(t, d.mount(t.Context()), tc.want)
			if after := shell(t, signatures, d.Device); after != before {
				t.Errorf("the disk had %q, and now has %q", before, after)
			}
			_, err := d.serve(t, "true")
			wantError(t, err, "is not mounted")
		})
	}
}

// TestWaitForDisk lets the cloud refuse the disk while the previous machine has it.
func TestWaitForDisk(t *testing.T) {
	t.Parallel()
	d, calls := disk{Device: filepath.Join(t.TempDir(), "device")}, 0
	synctest.Test(t, func(t *testing.T) {
		d.attach = func(context.Context) error { return errors.New("VolumeInUse") }
		wantError(t, d.wait(t.Context()), "VolumeInUse")
		d.attach = func(context.Context) error {
			if calls++; calls < 3 {
				return errors.New("VolumeInUse")
			}
			return os.WriteFile(d.Device, nil, 0o600)
		}
		if err := errors.Join(d.wait(t.Context()), d.wait(t.Context())); err != nil || calls != 3 {
			t.Errorf("after %d requests: %v", calls, err)
		}
	})
}
