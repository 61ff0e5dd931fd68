package containers

import (
	"errors"
	"fmt"
	"path"

	"golang.org/x/sys/unix"
)

// mkdirInRoot creates a folder and its parents. The kernel follows links as in a container with this root, so an image
// cannot lead it outside.
func mkdirInRoot(root, dir string) error {
	top, err := unix.Open(root, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open %s: %w", root, err)
	}
	defer unix.Close(top)
	folder, err := openOrCreate(top, path.Clean("/"+dir))
	if err != nil {
		return fmt.Errorf("create %s: %w", dir, err)
	}
	return unix.Close(folder)
}

func openOrCreate(root int, dir string) (int, error) {
	how := &unix.OpenHow{Flags: unix.O_PATH | unix.O_DIRECTORY | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT}
	folder, err := unix.Openat2(root, dir, how)
	if !errors.Is(err, unix.ENOENT) || dir == "/" {
		return folder, err
	}
	parent, err := openOrCreate(root, path.Dir(dir))
	if err != nil {
		return 0, err
	}
	defer unix.Close(parent)
	if err := unix.Mkdirat(parent, path.Base(dir), 0o755); err != nil {
		return 0, err
	}
	return unix.Openat2(root, dir, how)
}
