package owndisk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/child"
	"devctl/internal/base/filelock"
)

// Names in the data directory, below the mount.
const (
	imageFile = "disk.ext4"
	memberDir = "member"  // etcd's data, if a restore has put it there
	seedDir   = "seed"    // the first content of the image; while it exists, the image is incomplete
	trashDir  = "deleted" // the seed of a complete image
)

// Mount mounts the file system at etcd's data directory, unless it is mounted. Data in the plain directory moves into a
// new file system of this size. A machine without loop devices keeps the plain directory.
func Mount(ctx context.Context, dir string, size int64, log *slog.Logger) error {
	if has(dir, Marker) {
		return nil
	}
	control, err := openControl()
	if err != nil && !has(dir, imageFile) {
		log.Warn("this machine has no loop devices, so a folder gets no reserved space", "folder", dir, "error", err)
		return nil
	}
	if err != nil {
		return err
	}
	defer control.Close()
	image, err := openImage(dir)
	if err != nil {
		return err
	}
	defer image.Close()
	if err := complete(ctx, dir, image, size); err != nil {
		return fmt.Errorf("create %s: %w", image.Name(), err)
	}
	device, err := attach(control, image)
	if err != nil {
		return fmt.Errorf("get a loop device: %w", err)
	}
	defer device.Close()
	if err := unix.Mount(device.Name(), dir, "ext4", unix.MS_NODEV|unix.MS_NOSUID|unix.MS_NOATIME, ""); err != nil {
		return fmt.Errorf("mount %s: %w; try `e2fsck %[1]s`", image.Name(), err)
	}
	return os.Chmod(dir, 0o700)
}

func has(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return !errors.Is(err, fs.ErrNotExist)
}

// openImage also locks the file. A loop device keeps that lock, so the next machine of a local node cannot mount the
// file while the last one has it.
func openImage(dir string) (*os.File, error) {
	image, err := os.OpenFile(filepath.Join(dir, imageFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := filelock.Try(image); err != nil {
		return nil, errors.Join(fmt.Errorf("%s is still mounted elsewhere: %w", image.Name(), err), image.Close())
	}
	return image, nil
}

// complete creates the file system, unless the image has the latest data. It can be repeated after an interruption.
func complete(ctx context.Context, dir string, image *os.File, size int64) error {
	info, err := image.Stat()
	if err != nil {
		return err
	}
	if isComplete := info.Size() > 0 && !has(dir, seedDir) && !has(dir, memberDir); isComplete {
		_ = allocate(image, info.Size()) // fstrim may have freed blocks; etcd must start even if the disk lacks them
		return nil
	}
	seed, trash := filepath.Join(dir, seedDir), filepath.Join(dir, trashDir)
	if err := errors.Join(os.RemoveAll(trash), gatherSeed(dir), atomicfile.SyncDir(dir)); err != nil {
		return err
	}
	if err := format(ctx, image, seed, size); err != nil {
		return err
	}
	if err := os.Rename(seed, trash); err != nil {
		return err
	}
	return errors.Join(atomicfile.SyncDir(dir), os.RemoveAll(trash))
}

func gatherSeed(dir string) error {
	seed := filepath.Join(dir, seedDir)
	if err := errors.Join(os.MkdirAll(seed, 0o700), os.WriteFile(filepath.Join(seed, Marker), nil, 0o600)); err != nil {
		return err
	}
	if !has(dir, memberDir) {
		return nil
	}
	if err := os.RemoveAll(filepath.Join(seed, memberDir)); err != nil {
		return err
	}
	return os.Rename(filepath.Join(dir, memberDir), filepath.Join(seed, memberDir))
}

// format allocates the blocks last, and leaves no inode tables for the kernel to clear: clearing a block frees it.
func format(ctx context.Context, image *os.File, seed string, size int64) error {
	if err := errors.Join(image.Truncate(0), image.Truncate(size)); err != nil {
		return err
	}
	err := child.Run(ctx, "mkfs.ext4", "-q", "-F", "-b", "4096", "-m", "0", "-N", fmt.Sprint(max(4096, size>>16)),
		"-E", "lazy_itable_init=0", "-d", seed, image.Name())
	if err != nil {
		return fmt.Errorf("format the disk: %w", err)
	}
	if err := allocate(image, size); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return fmt.Errorf("allocate %d MiB: %w", size>>20, err)
	}
	return image.Sync()
}

func allocate(file *os.File, size int64) error {
	for {
		if err := unix.Fallocate(int(file.Fd()), 0, 0, size); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
