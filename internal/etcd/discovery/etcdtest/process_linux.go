package etcdtest

import "syscall"

// endWithTest lets the kernel end a member if the test is killed.
func endWithTest() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
