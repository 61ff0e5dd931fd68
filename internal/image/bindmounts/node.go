package bindmounts

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/child"
	"devctl/internal/base/filelock"
	"devctl/internal/image/layers"
	"devctl/units"
)

// Unpack ensures that an image of podman is unpacked on this node. It removes the folders of images that podman no longer has.
func Unpack(ctx context.Context, image string) error {
	unlock, err := lockFolder(ctx, api.CopiesDir)
	if err != nil {
		return err
	}
	defer unlock()
	folder := units.CopyPath(image, "")
	if _, err := os.Stat(folder); err == nil {
		return nil
	}
	if err := prune(ctx); err != nil {
		return err
	}
	archive, err := layers.Split(func(w io.Writer) error { return run(ctx, w, units.Podman, "save", "--quiet", image) })
	if err != nil {
		return err
	}
	defer archive.Close()
	digests, partial := archive.Images[0].Layers, folder+".partial"
	if len(digests) != 1 {
		return fmt.Errorf("unpack %s: it has %d layers, must have one", image, len(digests))
	}
	if err := cmp.Or(os.Mkdir(partial, 0o700), unpack(archive.Layer(digests[0]), partial), flush(ctx, partial)); err != nil {
		return fmt.Errorf("unpack %s: %w", image, err)
	}
	return os.Rename(partial, folder)
}

func prune(ctx context.Context) error {
	var stored strings.Builder
	if err := run(ctx, &stored, units.Podman, "images", "--format={{.Repository}}:{{.Tag}}"); err != nil {
		return err
	}
	folders, err := os.ReadDir(api.CopiesDir)
	for _, f := range folders {
		if !slices.ContainsFunc(strings.Fields(stored.String()), func(image string) bool { return api.CopiesFolder(image) == f.Name() }) {
			err = cmp.Or(err, os.RemoveAll(filepath.Join(api.CopiesDir, f.Name())))
		}
	}
	return err
}

// Merge brings an unpacked part into a volume of this node, and keeps all that services have written there. A new volume
// belongs to the given user and group.
func Merge(ctx context.Context, source, volume string, uid, gid int, log *slog.Logger) error {
	if info, err := os.Lstat(source); err != nil || info.Mode().IsRegular() != (api.Volume{Name: volume}).IsFile() {
		return cmp.Or(err, fmt.Errorf("copy files into volume %s: only one of the two is a folder", volume))
	}
	top := units.VolumeFolder(volume)
	unlock, err := lockFolder(ctx, filepath.Dir(top))
	if err != nil {
		return err
	}
	defer unlock()
	if found, _ := os.ReadDir(top); len(found) == 0 { // it may not exist
		if err := cmp.Or(os.MkdirAll(top, 0o755), os.Chown(top, uid, gid)); err != nil {
			return err
		}
	}
	root, err := os.OpenRoot(top)
	if err != nil {
		return err
	}
	defer root.Close()
	m := merger{volume: root, log: log.With("volume", volume), flush: func() error { return flush(ctx, top) }}
	if err := m.merge(source); err != nil {
		return fmt.Errorf("copy files into volume %s: %w", volume, err)
	}
	return nil
}

// lockFolder creates a folder that only root can open, and locks it.
func lockFolder(ctx context.Context, name string) (unlock func(), err error) {
	if err := os.MkdirAll(name, 0o700); err != nil {
		return nil, err
	}
	folder, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	return filelock.Take(ctx, folder, name, nil)
}

// flush writes a folder to its disk. This is much faster than a flush of each file.
func flush(ctx context.Context, folder string) error {
	return child.Run(ctx, "sync", "--file-system", folder)
}

func run(ctx context.Context, out io.Writer, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdout = struct{ io.Writer }{cmp.Or(out, io.Discard)} // podman opens its output again, which needs a pipe
	return child.Finish(cmd)
}
