package ops

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"os"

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
