package bundlestore

import (
	"path/filepath"

	"devctl/internal/base/atomicfile"
)

// ResultFile returns the file that exists once a node has tried to copy all images. It contains the failures.
func (d Dir) ResultFile() string { return filepath.Join(string(d), "result") }

// NoteResult writes the ResultFile. failures may be nil.
func (d Dir) NoteResult(failures error) error {
	var text []byte
	if failures != nil {
		text = []byte(failures.Error())
	}
	return atomicfile.Write(d.ResultFile(), text, 0o600)
}
