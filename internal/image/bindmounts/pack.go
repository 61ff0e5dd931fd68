// Package bindmounts brings the files and folders that Compose files mount to the nodes. It packs them as the layer of an image,
// unpacks them on a node, and merges them into volumes. See docs/dev/decisions/volumes.md.
package bindmounts

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"devctl/images"
)

// Walk visits the files, folders and links of a copy, except private and excluded ones. The first name is ".", for the source itself.
func Walk(c images.Copy, visit func(name string, info fs.FileInfo) error) error {
	root, err := filepath.EvalSymlinks(c.Source)
	if err != nil {
		return err
	}
	return filepath.WalkDir(root, func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, _ := filepath.Rel(root, file) // it is in root
		private, err := c.Private.Has(file, entry)
		if err != nil && name != "." {
			return err
		}
		private = private && name != "." // the mount names it

		isMountPoint := slices.Contains(c.MountPoints, name)
		isLeftOut := private || !entry.IsDir() && slices.Contains(c.Hollow, name)
		skip := path.Base(name) == ".git" || isLeftOut && !isMountPoint
		if !skip && entry.Type()&^(fs.ModeDir|fs.ModeSymlink) == 0 {
			info, err := entry.Info()
			if err != nil {
				return err
			}
			if info = c.Private.AsCommitted(file, info); private {
				info = emptied{info}
			}
			if err := visit(name, info); err != nil {
				return err
			}
		}

		if entry.IsDir() && (skip || private || slices.Contains(c.Hollow, name)) {
			return filepath.SkipDir
		}
		return nil
	})
}

// emptied is a private file without its content. A container cannot create a mount point in a read-only folder.
type emptied struct{ fs.FileInfo }

func (emptied) Size() int64 { return 0 }

// Inspect returns the flaws of a copy. Their names start with that of the source.
func Inspect(c images.Copy) (images.Flaws, error) {
	flaws := images.Flaws{Git: c.Private.Git}
	root, _ := filepath.EvalSymlinks(c.Source) // Walk reports it
	err := Walk(c, func(name string, info fs.FileInfo) error {
		if slices.Contains(c.Hollow, name) {
			return nil
		}
		return flaws.Check(filepath.Join(filepath.Base(c.Source), name), filepath.Join(root, name), info)
	})

	if name, inside := strings.CutPrefix(flaws.FirstLacking(), filepath.Base(c.Source)+"/"); inside {
		flaws.WayOut = fmt.Sprintf("add `x-devctl: {exclude: [%q]}` to the mount, as `devctl docs volumes` shows", name)
	}
	return flaws, err
}

// Pack writes the copies as a tar archive, and returns its hash. Every checkout gives the same archive: it has no times and no
// owners, and of a file's mode only whether it is a program, and whether it is private in a folder that others can read. A strict
// umask makes the folder private too, so it changes nothing.
func Pack(ctx context.Context, w io.Writer, parts []images.Copy) (string, error) {
	sum := sha256.New()
	out := tar.NewWriter(io.MultiWriter(w, sum))
	for i, part := range parts {
		var top fs.FileMode
		err := Walk(part, func(name string, info fs.FileInfo) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			if name == "." {
				top = info.Mode()
			}
			mode := usualMode(info.Mode() | othersRead&^top)
			return add(out, path.Join(strconv.Itoa(i+1), name), filepath.Join(part.Source, name), mode, info)
		})
		if err != nil {
			return "", fmt.Errorf("copy %s: %w", part.Source, err)
		}
	}
	err := out.Close()
	return hex.EncodeToString(sum.Sum(nil)), err
}

func add(out *tar.Writer, name, file string, mode fs.FileMode, info fs.FileInfo) error {
	switch info.Mode().Type() {
	case fs.ModeDir:
		return out.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: name + "/", Mode: int64(mode)})
	case fs.ModeSymlink:
		target, err := os.Readlink(file)
		if err != nil {
			return err
		}
		return out.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: target, Mode: 0o777})
	}
	in, err := os.Open(file)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := out.WriteHeader(&tar.Header{Name: name, Size: info.Size(), Mode: int64(mode)}); err != nil {
		return err
	}
	_, err = io.CopyN(out, in, info.Size())
	return err
}

const othersRead = 0o004

// usualMode returns 644, 755, 600 or 700.
func usualMode(mode fs.FileMode) fs.FileMode {
	usual := fs.FileMode(0o644)
	if mode.IsDir() || mode&0o100 != 0 {
		usual = 0o755
	}
	if mode&othersRead == 0 {
		usual &= 0o700
	}
	return usual
}
