package parcels

import (
	"archive/tar"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"
	"time"

	"devctl/internal/kinds/services/folders/syncthing"
)

// round carries out the steps of one Sync.
type round struct {
	Mirror
	root           *os.Root // of Files
	files, parcels versions // as the plan has seen them
}

// errChanged leaves a step to the next round, because a service or Syncthing has changed its file meanwhile.
var errChanged = errors.New("it has changed")

// temp is the name of a file or a parcel until it is complete.
var temp = syncthing.TempName("devctl-parcel")

// do returns the version in which both sides then agree.
func (r round) do(s step) (version, error) {
	switch s.action {
	case pack:
		return r.pack(s.path)
	case unpack:
		return r.parcels[s.path], r.unpack(s.path)
	case renameFile:
		return version{}, r.root.Rename(s.path, conflictName(s.path))
	case renameParcel:
		return version{}, os.Rename(r.parcelOf(s.path), r.parcelOf(conflictName(s.path)))
	}
	return r.files[s.path], nil
}

func (r round) parcelOf(name string) string { return filepath.Join(r.Parcels, parcelName(name)) }

// fileVersion treats sockets, pipes and devices as missing, as Syncthing does.
func (r round) fileVersion(name string) (version, error) {
	info, err := r.root.Lstat(name)
	if err != nil {
		return version{}, unlessMissing(err)
	}
	owner := info.Sys().(*syscall.Stat_t)
	v := version{Exists: true, Mode: int64(info.Mode().Perm()), UID: int(owner.Uid), GID: int(owner.Gid)}
	switch info.Mode().Type() {
	case 0:
		v.Type, v.Size, v.Time = tar.TypeReg, info.Size(), info.ModTime().UnixNano()
	case fs.ModeDir:
		v.Type = tar.TypeDir
	case fs.ModeSymlink:
		v.Type = tar.TypeSymlink
		v.Link, err = r.root.Readlink(name)
	default:
		return version{}, nil
	}
	return v, err
}

// pack replaces or removes the parcel of a file. If the file changes meanwhile, the next round finds a new version.
func (r round) pack(name string) (version, error) {
	v := r.files[name]
	next := filepath.Join(r.Parcels, temp)
	defer os.Remove(next)
	if v.Exists {
		if err := r.writeParcel(next, name); err != nil {
			return v, r.unlessChanged(name, err)
		}
	}
	present, err := openParcel(r.parcelOf(name))
	if err == nil {
		_ = present.Close() // it was only read
	}
	if present.version != r.parcels[name] {
		return v, errChanged
	}
	if !v.Exists {
		return v, os.Remove(r.parcelOf(name))
	}
	if err := os.Rename(next, r.parcelOf(name)); err != nil {
		return v, err
	}
	return v, flush(os.Open(r.Parcels))
}

// unlessChanged returns errChanged instead of err if a file is no longer as the plan has seen it.
func (r round) unlessChanged(name string, err error) error {
	if now, _ := r.fileVersion(name); now != r.files[name] {
		return errChanged
	}
	return err
}

func (r round) writeParcel(to, name string) error {
	v := r.files[name]
	if err := errors.Join(r.checkRoom(v.Size), os.MkdirAll(r.Parcels, 0o700)); err != nil {
		return err
	}
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer out.Close()
	entries := tar.NewWriter(out)
	for _, parent := range parentsOf(name) {
		folder, err := r.fileVersion(parent)
		if err := errors.Join(err, entries.WriteHeader(folder.header(parent))); err != nil {
			return err
		}
	}
	original, _ := splitConflict(name)
	if err := entries.WriteHeader(v.header(original)); err != nil {
		return err
	}
	if v.Size > 0 {
		in, err := r.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may have become a pipe
		if err != nil {
			return err
		}
		defer in.Close()
		if _, err := io.CopyN(entries, in, v.Size); err != nil {
			return err
		}
	}
	return errors.Join(entries.Close(), out.Sync())
}

// unpack replaces or removes a file.
func (r round) unpack(name string) error {
	old, v := r.files[name], r.parcels[name]
	if now, _ := r.fileVersion(name); now.isDir() && v.isDir() { // it may have come with its content
		return r.own(name, v)
	}
	next := path.Join(path.Dir(name), temp)
	defer r.root.Remove(next)
	if v.Exists {
		if err := r.readParcel(next, name); err != nil {
			return err
		}
	}
	if err := r.unlessChanged(name, nil); err != nil {
		return err
	}
	if old.Exists && old.Type != v.Type {
		if err := r.root.Remove(name); err != nil || !v.Exists {
			return err
		}
	}
	if err := r.root.Rename(next, name); err != nil {
		return err
	}
	return flush(r.root.Open(path.Dir(name)))
}

func (r round) readParcel(to, name string) error {
	p, err := openParcel(r.parcelOf(name))
	if err != nil {
		return errChanged
	}
	defer p.Close()
	if p.version != r.parcels[name] {
		return errChanged
	}
	for _, parent := range p.parents {
		if err := r.create(parent.Name, versionOf(parent), p.content); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	if err := errors.Join(r.root.RemoveAll(to), r.checkRoom(p.version.Size)); err != nil {
		return err
	}
	return r.create(to, p.version, p.content)
}

// create fails if the name exists.
func (r round) create(name string, v version, content io.Reader) (err error) {
	switch v.Type {
	case tar.TypeDir:
		err = r.root.Mkdir(name, 0o700)
	case tar.TypeSymlink:
		err = r.root.Symlink(v.Link, name)
	default:
		err = r.writeFile(name, time.Unix(0, v.Time), content)
	}
	if err != nil {
		return err
	}
	return r.own(name, v)
}

func (r round) writeFile(name string, modified time.Time, content io.Reader) error {
	out, err := r.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, content)
	return errors.Join(err, r.root.Chtimes(name, modified, modified), out.Sync(), out.Close())
}

// own sets the owner and the mode.
func (r round) own(name string, v version) error {
	if err := r.root.Lchown(name, v.UID, v.GID); err != nil || v.Type == tar.TypeSymlink {
		return err
	}
	return r.root.Chmod(name, fs.FileMode(v.Mode))
}

// reserve is how many bytes of the disk stay free for the services.
const reserve = 256 << 20

func (r round) checkRoom(size int64) error {
	var disk syscall.Statfs_t
	if syscall.Statfs(r.Files, &disk) == nil && disk.Bavail*uint64(disk.Bsize) < uint64(size)+reserve {
		return errors.New("the disk has no room for it")
	}
	return nil
}

// flush writes a folder to the disk. After a power cut, a file that is only in the index would count as deleted.
func flush(folder *os.File, err error) error {
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}
