package imageload

import (
	"archive/tar"
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// errOutside is for a layer that could make Debian's podman overwrite the node's own files (CVE-2025-11395).
var errOutside = errors.New("leads outside the image, which no image of `docker build` does: build it again")

// The first bytes by which podman recognizes a compressed layer.
var (
	gzipStart   = []byte("\x1f\x8b\x08")
	zstdStart   = []byte("\x28\xb5\x2f\xfd")
	otherStarts = [][]byte{[]byte("BZh"), []byte("\xfd7zXZ")}
	// zstdSkipped follows the first byte of a frame that zstd skips.
	zstdSkipped = []byte("\x2a\x4d\x18")
)

const startSize = 8

// checkLayer refuses a layer with an entry that leads outside it.
func checkLayer(layer *io.SectionReader) error {
	start := make([]byte, startSize)
	_, _ = layer.ReadAt(start, 0) // a shorter layer is not compressed

	var content io.Reader = io.NewSectionReader(layer.Outer())
	switch {
	case !isCompressed(start):
		return checkEntries(tar.NewReader(content)) // it skips the files' contents
	case bytes.HasPrefix(start, gzipStart):
		unpacked, err := gzip.NewReader(content)
		if err != nil {
			return fmt.Errorf("unpack it: %w", err)
		}
		content = unpacked
	case bytes.HasPrefix(start, zstdStart):
		unpacked, err := zstd.NewReader(content, zstd.WithDecoderConcurrency(1)) // so it needs no Close
		if err != nil {
			return fmt.Errorf("unpack it: %w", err)
		}
		content = unpacked
	}

	// podman would unpack it once more, and find other entries than this check.
	buffered := bufio.NewReader(content)
	if start, _ := buffered.Peek(startSize); isCompressed(start) {
		return errors.New("it is neither a tar archive, nor one in gzip or zstd: build the image again")
	}
	return checkEntries(tar.NewReader(buffered))
}

func isCompressed(start []byte) bool {
	starts := func(magic []byte) bool { return bytes.HasPrefix(start, magic) }
	return starts(gzipStart) || starts(zstdStart) || slices.ContainsFunc(otherStarts, starts) ||
		bytes.Index(start, zstdSkipped) == 1
}

func checkEntries(entries *tar.Reader) error {
	seen := links{targets: map[string]string{}, above: map[string]bool{}}
	for {
		entry, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("list its files: %w", err)
		}
		if !seen.add(entry) {
			return fmt.Errorf("its entry %q %w", entry.Name, errOutside)
		}
	}
}

// links are a layer's symbolic links. podman unpacks each layer into an empty folder, so those of other layers do not count.
type links struct {
	targets map[string]string // by their paths
	above   map[string]bool   // the folders that contain one
}

func (l links) set(name, target string) {
	l.targets[name] = target
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		l.above[dir] = true
	}
}

// anywhere stands for a target that is not known.
const anywhere = "/"

// maxHops is how many links Linux follows in one path.
const maxHops = 40

// add records an entry, and reports whether it stays inside the layer.
func (l links) add(entry *tar.Header) bool {
	name, inside := l.resolve(entry.Name)
	switch {
	case !inside:
		return false
	case name == "." || l.above[name]: // another type would delete links that are recorded here
		return entry.Typeflag == tar.TypeDir
	case slices.Contains([]string{".wh.", ".wh..", ".wh..."}, path.Base(name)): // these delete "", "." and ".."
		return false
	}

	if _, replaces := l.targets[name]; replaces {
		l.set(name, anywhere)
	} else if entry.Typeflag == tar.TypeSymlink {
		l.set(name, entry.Linkname)
	}
	if entry.Typeflag != tar.TypeLink {
		return true
	}

	// A hard link to a symbolic link is one, too.
	target, inside := l.resolve(entry.Linkname)
	if _, toLink := l.targets[target]; toLink {
		l.set(name, anywhere)
	}
	return inside
}

// resolve follows the links in the folders of a path. Only those that lead further down keep it inside for certain.
func (l links) resolve(name string) (found string, inside bool) {
	if goesUp(name) {
		return "", false
	}

	rest := strings.Split(path.Clean("./"+name), "/")
	for hops := 0; len(rest) > 1; {
		next := path.Join(found, rest[0])
		rest = rest[1:]

		target, isLink := l.targets[next]
		if !isLink {
			found = next
			continue
		}
		if hops++; hops > maxHops || path.IsAbs(target) || goesUp(target) {
			return "", false
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return path.Join(found, rest[0]), true
}

func goesUp(name string) bool { return slices.Contains(strings.Split(name, "/"), "..") }
