//go:build !linux

package mesh

import "errors"

// inNamespace fails: only Linux has network namespaces.
func inNamespace(string, func() error) error { return errors.ErrUnsupported }
