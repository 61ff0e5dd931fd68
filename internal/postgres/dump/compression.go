package dump

import (
	"bufio"
	"compress/bzip2"
	"compress/gzip"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/ulikunitz/xz"
)

// uncompressed returns the content of a file that may be compressed, without the byte order mark of an editor.
func uncompressed(file io.Reader) (*bufio.Reader, error) {
	data := bufio.NewReaderSize(file, bufferSize)
	var content io.Reader = data
	var err error
	switch {
	case startsWith(data, "\x1f\x8b"):
		content, err = gzip.NewReader(data)
	case startsWith(data, "\x28\xb5\x2f\xfd"):
		content, err = zstd.NewReader(data, zstd.WithDecoderConcurrency(1)) // so it needs no Close
	case startsWith(data, "\x04\x22\x4d\x18"):
		content = lz4.NewReader(data)
	case startsWith(data, "\xfd7zXZ"):
		content, err = xz.NewReader(data)
	case startsWith(data, "BZh"):
		content = bzip2.NewReader(data)
	}
	if err != nil {
		return nil, fmt.Errorf("read the file: %w", err)
	}

	// The struct hides WriteTo, which lz4 refuses after a Read.
	plain := bufio.NewReaderSize(struct{ io.Reader }{content}, bufferSize)
	if startsWith(plain, utf8Mark) {
		_, _ = plain.Discard(len(utf8Mark)) // it is in the buffer
	}
	return plain, nil
}

func startsWith(data *bufio.Reader, magic string) bool {
	head, _ := data.Peek(len(magic)) // the next read has the error too
	return string(head) == magic
}
