package owndisk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"devctl/internal/base/backoff"
	"devctl/internal/base/child"
	"devctl/internal/base/filelock"
)

// releaseTime is how long the kernel may keep the loop device of a file system that was just unmounted.
const releaseTime = 10 * time.Second

// Provide is Mount for a program that can also run without the file system, and unmounts it when it stops. All files in
// dir move in, and the file system follows size. After an error, the files are in the plain directory.
func Provide(ctx context.Context, dir string, size int64, log *slog.Logger) error {
	if has(dir, Marker) {
		return nil
	}
	shareParent(dir)

	if has(dir, imageFile) {
		if err := resize(ctx, dir, size); err != nil {
			log.Warn("cannot resize a file system, it keeps its size", "folder", dir, "error", err)
		}
	}

	seed := filepath.Join(dir, seedDir)
	err := moveFiles(dir, seed)
	if err == nil {
		err = Mount(ctx, dir, size, log)
	}
	if has(dir, Marker) || !has(dir, seedDir) {
		return err
	}

	// The image is incomplete. It goes first, because the seed marks it as such.
	return errors.Join(err, os.RemoveAll(filepath.Join(dir, imageFile)), moveFiles(seed, dir), os.RemoveAll(seed))
}

// shareParent lets an unmount reach the mount namespaces of other units, which would keep the loop device. systemd does
// that itself, except in a container.
func shareParent(dir string) {
	for unix.Mount("", dir, "", unix.MS_SHARED, "") == unix.EINVAL && dir != "/" { // it is not a mount point
		dir = filepath.Dir(dir)
	}
}

// moveFiles moves a program's files to another directory. It only creates that if there are any.
func moveFiles(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}

	for _, entry := range entries {
		name := entry.Name()
		if name == imageFile || name == seedDir || name == trashDir || name == Marker {
			continue
		}
		if err := errors.Join(os.MkdirAll(to, 0o700), os.Rename(filepath.Join(from, name), filepath.Join(to, name))); err != nil {
			return err
		}
	}
	return nil
}

// resize waits until the image is no longer in use, and gives it the size. It cannot become smaller than its files.
func resize(ctx context.Context, dir string, size int64) error {
	image, err := openImage(dir)
	for end := time.Now().Add(releaseTime); errors.Is(err, filelock.ErrHeld) && time.Now().Before(end); {
		if err := backoff.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
		image, err = openImage(dir)
	}
	if err != nil {
		return err
	}
	defer image.Close()

	info, err := image.Stat()
	if err != nil || info.Size() == size || info.Size() == 0 || has(dir, seedDir) {
		return err
	}
	if err := allocate(image, size); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return errors.Join(fmt.Errorf("allocate %d MiB: %w", size>>20, err), image.Truncate(info.Size()))
	}

	_ = child.Run(ctx, "e2fsck", "-fp", image.Name()) // it also fails after a repair; resize2fs refuses damage
	if err := child.Run(ctx, "resize2fs", image.Name(), fmt.Sprintf("%dK", size>>10)); err != nil {
		return errors.Join(err, image.Truncate(info.Size()))
	}
	return image.Truncate(size)
}
