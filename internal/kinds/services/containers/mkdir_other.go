//go:build !linux

package containers

import "errors"

func mkdirInRoot(_, _ string) error { return errors.ErrUnsupported }
