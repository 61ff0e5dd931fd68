//go:build !linux

package browser

import "os/exec"

// start starts Chromium. Here, the networks of other tests are inside Docker's virtual machine.
func start(cmd *exec.Cmd) error { return cmd.Start() }
