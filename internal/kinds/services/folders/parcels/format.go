package parcels

import (
	"archive/tar"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"devctl/internal/kinds/services/folders/syncthing"
)

// version is all that copies keep of a file, except its content. The zero value stands for a missing file.
type version struct {
	Exists     bool
	Type       byte // as in tar
	Mode       int64
	UID, GID   int
	Size, Time int64 // of a regular file, in bytes and nanoseconds
	Link       string
}

func (v version) isDir() bool { return v.Type == tar.TypeDir }

func (v version) header(name string) *tar.Header {
	return &tar.Header{
		Format: tar.FormatPAX, Name: name, Typeflag: v.Type, Mode: v.Mode, Uid: v.UID, Gid: v.GID,
		Size: v.Size, ModTime: time.Unix(0, v.Time), Linkname: v.Link,
	}
}

func versionOf(h *tar.Header) version {
	v := version{Exists: true, Type: h.Typeflag, Mode: h.Mode & 0o777, UID: h.Uid, GID: h.Gid, Link: h.Linkname}
	if v.Type == tar.TypeReg {
		v.Size, v.Time = h.Size, h.ModTime.UnixNano()
	}
	return v
}

// conflictSuffix is what Syncthing adds to the name of a parcel that has lost a conflict. Its file gets it too.
var conflictSuffix = regexp.MustCompile(`(\.sync-conflict-\d{8}-\d{6}-[A-Z0-9]*)+$`)

func splitConflict(name string) (original, suffix string) {
	suffix = conflictSuffix.FindString(name)
	return strings.TrimSuffix(name, suffix), suffix
}

func conflictName(name string) string {
	return name + ".sync-conflict-" + time.Now().UTC().Format("20060102-150405") + "-LOCAL"
}

// parcelName returns the name of a file's parcel. An escaped path could be too long for a name.
func parcelName(file string) string {
	original, suffix := splitConflict(file)
	hash := sha256.Sum256([]byte(original))
	return hex.EncodeToString(hash[:]) + suffix
}

// parcel is an open parcel. It starts with the folders above its file, because parcels arrive in any order.
type parcel struct {
	io.Closer
	parents []*tar.Header
	path    string
	version version
	content io.Reader
}

func openParcel(file string) (parcel, error) {
	f, err := os.Open(file)
	if err != nil {
		return parcel{}, err
	}
	hash, suffix := splitConflict(filepath.Base(file))
	entries := tar.NewReader(f)
	p := parcel{Closer: f, content: entries}
	for {
		h, err := entries.Next()
		if err != nil {
			_ = f.Close() // it was only read
			return parcel{}, fmt.Errorf("read parcel %s: %w", file, err)
		}
		if parcelName(h.Name) == hash && syncthing.Skips(h.Name) {
			p.path, p.version = h.Name+suffix, versionOf(h)
			return p, nil
		}
		p.parents = append(p.parents, h)
	}
}

// parentsOf returns the folders above a file, from the top.
func parentsOf(name string) []string {
	parent := path.Dir(name)
	if parent == "." {
		return nil
	}
	return append(parentsOf(parent), parent)
}
