// Package transfer copies files between this machine and a container, with the rules of `docker cp`. The container needs no programs
// for it.
package transfer

import (
	"archive/tar"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"devctl/api"
)

// Container is a container on a node.
type Container struct {
	// Run runs a request for the container. It sets the node and the unit.
	Run func(req api.ExecRequest, in io.Reader, out io.Writer) error
	// Created gets each path on this machine that a download has added, without those inside it. It may be nil.
	Created func(path string)
}

// Upload copies a file or a folder into the container. It then belongs to the container's user.
func (c Container) Upload(from, to string) error {
	source, err := filepath.EvalSymlinks(from)
	if err != nil {
		return err
	}
	name := filepath.Base(from)
	if name == "." || name == ".." {
		name = "content/."
	}
	return pipe(func(w io.Writer) error { return pack(w, source, path.Join("files", name)) },
		func(r io.Reader) error {
			return c.Run(api.ExecRequest{Action: api.ExecUpload, Name: name, Path: to}, r, io.Discard)
		})
}

// Download copies a file or a folder out of the container.
func (c Container) Download(from, to string) error {
	source := path.Join("/", from)
	if source == "/" {
		return errors.New("cannot copy the whole container: name one of its folders")
	}
	if info, err := os.Stat(to); err == nil && info.IsDir() && path.Base(from) != "." {
		to = filepath.Join(to, path.Base(source))
	}

	var added additions
	added.note(to)
	err := pipe(func(w io.Writer) error { return c.Run(api.ExecRequest{Action: api.ExecDownload, Path: source}, nil, w) },
		func(r io.Reader) error { return unpack(r, to, added.note) })
	for _, file := range added { // also after an error, which may leave a part
		if _, missing := os.Lstat(file); missing == nil && c.Created != nil {
			c.Created(file)
		}
	}
	return err
}

// additions are paths that did not exist before a download. An archive has each folder before its content.
type additions []string

// note adds a path that is about to be written, unless it exists or is in the last one.
func (a *additions) note(file string) {
	file = filepath.Clean(file)
	isInside := len(*a) > 0 && strings.HasPrefix(file, (*a)[len(*a)-1]+"/")
	if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) && !isInside {
		*a = append(*a, file)
	}
}

// pipe connects two functions. It returns the first error, which causes the other one.
func pipe(write func(io.Writer) error, read func(io.Reader) error) error {
	r, w := io.Pipe()
	results := make(chan error, 2)
	go func() {
		results <- write(w)
		_ = w.Close()
	}()
	err := read(r)
	if results <- err; err == nil {
		_, _ = io.Copy(io.Discard, r) // an archive may end with padding
	}
	_ = r.Close()
	return cmp.Or(<-results, <-results)
}

// pack writes an archive in which source has the given name.
func pack(w io.Writer, source, name string) error {
	archive := tar.NewWriter(w)
	err := filepath.Walk(source, func(file string, info fs.FileInfo, err error) error {
		if err != nil || info.Mode()&fs.ModeSocket != 0 {
			return err
		}
		link, _ := os.Readlink(file) // empty for other files
		header, err := tar.FileInfoHeader(info, link)
		if err != nil {
			return err
		}
		below, _ := filepath.Rel(source, file)
		header.Name = path.Join(name, filepath.ToSlash(below))
		if err := archive.WriteHeader(header); err != nil || !info.Mode().IsRegular() {
			return err
		}
		content, err := os.Open(file)
		if err != nil {
			return err
		}
		defer content.Close()
		_, err = io.CopyN(archive, content, header.Size)
		return err
	})
	if err != nil {
		return err
	}
	return cmp.Or(archive.WriteHeader(&tar.Header{Name: "complete"}), archive.Close())
}

// unpack writes the only file or folder of an archive to a path. A container decides what the archive contains, so nothing may
// get outside this path. next gets each path in a folder before it is written.
func unpack(r io.Reader, to string, next func(path string)) error {
	archive := tar.NewReader(r)
	header, err := archive.Next()
	if err != nil {
		return fmt.Errorf("read the container's files: %w", err)
	}
	single := header.Typeflag != tar.TypeDir
	folder := to
	if single {
		folder = filepath.Dir(to)
	} else if err := os.Mkdir(to, header.FileInfo().Mode().Perm()|0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	root, err := os.OpenRoot(folder)
	if err != nil {
		return err
	}
	defer root.Close()
	if single && header.Typeflag != tar.TypeReg {
		return fmt.Errorf("%q is neither a file nor a folder", header.Name)
	} else if single {
		return create(root, filepath.Base(to), header, archive)
	}
	for err == nil {
		if header, err = archive.Next(); errors.Is(err, io.EOF) {
			return nil
		} else if err == nil {
			next(filepath.Join(to, belowTop(header.Name)))
			err = create(root, belowTop(header.Name), header, archive)
		}
	}
	return err
}

// belowTop returns a name in an archive without its first folder.
func belowTop(name string) string {
	_, rest, _ := strings.Cut(strings.Trim(name, "/"), "/")
	return rest
}

// create creates an entry of an archive, except devices and pipes. A file replaces another one only when it is complete.
func create(root *os.Root, name string, header *tar.Header, content io.Reader) (err error) {
	if old, err := root.Stat(name); err == nil && !old.Mode().IsRegular() && !old.IsDir() {
		return fmt.Errorf("cannot replace %s: it is neither a file nor a folder", filepath.Join(root.Name(), name))
	}
	mode, partial := header.FileInfo().Mode().Perm(), path.Join(path.Dir(name), ".devctl-"+rand.Text())
	defer root.Remove(partial)
	switch header.Typeflag {
	case tar.TypeDir:
		return root.MkdirAll(name, mode|0o700)
	case tar.TypeSymlink:
		err = root.Symlink(header.Linkname, partial)
	case tar.TypeLink:
		err = root.Link(belowTop(header.Linkname), partial)
	case tar.TypeReg:
		var file *os.File
		if file, err = root.OpenFile(partial, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode); err == nil {
			_, err = io.Copy(file, content)
			err = errors.Join(err, file.Close(), root.Chtimes(partial, header.ModTime, header.ModTime))
		}
	default:
		return nil
	}
	if err != nil {
		return err
	}
	return root.Rename(partial, name)
}
