//go:build !linux

package volumebackups

import (
	"errors"
	"os"
)

// exchange only runs on nodes.
func exchange(_, _ string) error { return errors.ErrUnsupported }

// renameBetween only runs on nodes.
func renameBetween(_, _ *os.File, _ string, _ bool) error { return errors.ErrUnsupported }
