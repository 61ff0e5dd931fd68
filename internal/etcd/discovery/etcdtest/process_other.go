//go:build !linux

package etcdtest

import "syscall"

// endWithTest only has an effect on Linux.
func endWithTest() *syscall.SysProcAttr { return nil }
