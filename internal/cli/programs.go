package cli

import (
	"io/fs"
	"os"
)

// emptyPrograms is a folder in which each program for nodes is empty. Reading and hashing the real ones would take
// half of the processor time of a deployment.
type emptyPrograms struct{}

// Open implements fs.FS.
func (emptyPrograms) Open(string) (fs.File, error) { return os.Open(os.DevNull) }
