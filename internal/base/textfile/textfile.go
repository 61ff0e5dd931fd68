// Package textfile reads the small text files that users write, whichever editor has saved them.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxSize is the size of the largest file, in bytes. A larger one is most likely the wrong file.
const MaxSize = 2 << 20

// The errors continue a sentence that starts with the file's name.
var (
	ErrLarge    = fmt.Errorf("is larger than %d MiB: check that it is the right file", MaxSize>>20)
	ErrEncoding = errors.New("is not UTF-8 text: check that it is the right file, and save it as UTF-8")
)

// Head reads only as much as Decode needs to accept or refuse a file.
func Head(r io.Reader) ([]byte, error) { return io.ReadAll(io.LimitReader(r, MaxSize+1)) }

// HeadOf is Head for the file with a name.
func HeadOf(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return Head(f)
}

// Decode converts UTF-16 to UTF-8, and removes a byte order mark. If lines only end with a carriage return, they get
// a line feed instead, because the parser of .env would take them all as one comment or value.
func Decode(data []byte) ([]byte, error) {
	if len(data) > MaxSize {
		return nil, ErrLarge
	}
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil || !utf8.Valid(text) {
		return nil, ErrEncoding
	}
	if !bytes.Contains(text, []byte("\n")) {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	return text, nil
}
