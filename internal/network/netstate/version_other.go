//go:build !linux

package netstate

import (
	"errors"
	"os/exec"
)

// RulesVersion only works on nodes.
func RulesVersion() (uint64, error) { return 0, errors.ErrUnsupported }

// RoutesVersion only works on nodes.
func RoutesVersion() (uint64, error) { return 0, errors.ErrUnsupported }

func isolate(*exec.Cmd) error { return errors.ErrUnsupported }
