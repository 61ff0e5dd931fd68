package consolecmd

import (
	"errors"
	"os/exec"
	"runtime"
	"syscall"
)

// openBrowser starts the user's browser, and does not wait for it.
func openBrowser(getenv func(string) string, url string) error {
	program := getenv("BROWSER")
	switch {
	case program != "":
	case runtime.GOOS == "darwin":
		program = "open"
	case getenv("DISPLAY")+getenv("WAYLAND_DISPLAY") == "":
		return errors.New("this terminal has no desktop")
	default:
		program = "xdg-open"
	}
	cmd := exec.Command(program, url)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C must not close the browser
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { _ = cmd.Wait() }() // if it fails, the user still has the printed link
	return nil
}
