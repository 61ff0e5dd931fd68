package reserve

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// allocate gives a file the blocks for this many bytes, without changing its size.
func allocate(file *os.File, bytes int64) error {
	err := error(unix.EINTR)
	for err == unix.EINTR {
		err = unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, bytes)
	}
	if err != nil {
		return fmt.Errorf("allocate %d MiB for %s: %w", bytes>>20, file.Name(), err)
	}
	return nil
}
