package program

import (
	"os"
	"syscall"
)

// Write writes a program that a test runs. No process starts meanwhile: it would inherit the open file for a moment,
// and Linux refuses to run a file that is open for writing ("text file busy").
func Write(path, text string) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(path, []byte(text), 0o755)
}
