//go:build !linux

package reserve

import (
	"errors"
	"os"
)

// allocate only works on Linux, which all nodes run.
func allocate(*os.File, int64) error { return errors.ErrUnsupported }
