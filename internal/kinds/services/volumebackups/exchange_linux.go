package volumebackups

import (
	"os"

	"golang.org/x/sys/unix"
)

// exchange gives two folders each other's names, in one step.
func exchange(a, b string) error {
	return unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE)
}

// renameBetween moves a name from one directory into another. It exchanges both, or else fails if the name is taken.
func renameBetween(from, to *os.File, name string, exchanges bool) error {
	var flag uint = unix.RENAME_NOREPLACE
	if exchanges {
		flag = unix.RENAME_EXCHANGE
	}
	return unix.Renameat2(int(from.Fd()), name, int(to.Fd()), name, flag)
}
