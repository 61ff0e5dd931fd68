package volumes

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"
	"time"

	"devctl/internal/base/version"
)

// volumeMark starts the archive of a volume. It is a comment in a global pax header, which programs that unpack archives ignore.
const volumeMark = "devctl volume format %d"

// markArchive writes the start of a volume's archive. The node's entries follow it.
func markArchive(w io.Writer) error {
	archive := tar.NewWriter(w)
	mark := map[string]string{"comment": fmt.Sprintf(volumeMark, version.VolumeFormat)}
	return errors.Join(archive.WriteHeader(&tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: mark}), archive.Flush())
}

// archiveFile is the open archive of a volume.
type archiveFile struct {
	io.Closer
	entries *io.SectionReader
	top     topFolder
}

// openArchive refuses a file that is not a complete archive.
func openArchive(file string) (archiveFile, error) {
	f, err := os.Open(file)
	if err != nil {
		return archiveFile{}, err
	}
	entries, err := unmarked(f)
	if err != nil {
		return archiveFile{}, errors.Join(err, f.Close())
	}
	top := topFolderOf(entries)
	if err := checkEnd(entries); err != nil {
		return archiveFile{}, errors.Join(err, f.Close())
	}
	return archiveFile{Closer: f, entries: entries, top: top}, nil
}

// writeTo writes the entries, with one for the top folder. It can be repeated.
func (a archiveFile) writeTo(w io.Writer) error {
	if a.top.guessed {
		top := tar.Header{Typeflag: tar.TypeDir, Name: "./", Uid: a.top.uid, Gid: a.top.gid, Mode: a.top.mode, ModTime: time.Now()}
		if err := tar.NewWriter(w).WriteHeader(&top); err != nil {
			return err
		}
	}
	_, err := io.Copy(w, io.NewSectionReader(a.entries, 0, a.entries.Size()))
	return err
}

// unmarked returns the part of a volume's archive that a node has written. It refuses an archive of a newer format.
func unmarked(archive *os.File) (*io.SectionReader, error) {
	stat, err := archive.Stat()
	if err != nil {
		return nil, err
	}
	const markSize = 2 * 512 // a header, and a block with the comment
	var format int
	var start int64
	if h, err := tar.NewReader(archive).Next(); err == nil && h.Typeflag == tar.TypeXGlobalHeader {
		if _, err := fmt.Sscanf(h.PAXRecords["comment"], volumeMark, &format); err == nil {
			start = min(markSize, stat.Size())
		}
	}
	return io.NewSectionReader(archive, start, stat.Size()-start), version.CheckFormat("the archive", format, version.VolumeFormat)
}

// checkEnd fails if an archive has no end. tar also accepts one that ends between two files.
func checkEnd(archive *io.SectionReader) error {
	end := make([]byte, 1024)
	if archive.Size() < int64(len(end)) {
		return errors.New("it is not a tar archive")
	}
	if _, err := archive.ReadAt(end, archive.Size()-int64(len(end))); err != nil {
		return err
	}
	if len(bytes.Trim(end, "\x00")) > 0 {
		return errors.New("it is not a tar archive, or its end is missing")
	}
	return nil
}

// topFolder is the owner and the mode of the folder that a service mounts.
type topFolder struct {
	uid, gid int
	mode     int64
	guessed  bool // the archive does not have them
}

// topFolderOf reads the top folder from a volume's archive. It stops at a damaged entry, which the node refuses later.
func topFolderOf(archive io.Reader) topFolder {
	var children []*tar.Header
	for entries := tar.NewReader(archive); ; {
		h, err := entries.Next()
		if err != nil {
			return guessTopFolder(children)
		}
		switch name := path.Clean("/" + h.Name)[1:]; {
		case name == "":
			return topFolder{uid: h.Uid, gid: h.Gid, mode: h.Mode & 0o7777}
		case !strings.Contains(name, "/") && h.Typeflag != tar.TypeSymlink: // the mode of a link means nothing
			children = append(children, h)
		}
	}
}

// guessTopFolder returns a folder that the service can write, for an archive of devctl 0.1.0. If one user other than root owns
// entries, it gets the folder. Otherwise the service's user is unknown, and all users of its containers may write.
func guessTopFolder(children []*tar.Header) topFolder {
	if len(children) == 0 { // podman treats it like a new volume
		return topFolder{mode: 0o755, guessed: true}
	}
	top, users := topFolder{mode: 0o700, guessed: true}, map[int]bool{}
	for _, h := range children {
		if h.Uid != 0 {
			top.uid, top.gid, users[h.Uid] = h.Uid, h.Gid, true
		}
		// It is only as open as its entries, because PostgreSQL refuses a folder that others can read.
		readers := h.Mode & 0o044
		top.mode |= readers | readers>>2
	}
	if len(users) != 1 {
		return topFolder{mode: 0o777, guessed: true}
	}
	return top
}
