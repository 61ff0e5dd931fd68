//go:build !linux

package volumebackups

import "errors"

// exchange only runs on nodes.
func exchange(_, _ string) error { return errors.ErrUnsupported }
