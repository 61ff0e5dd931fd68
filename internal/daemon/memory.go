package daemon

import (
	"fmt"
	"os"
	"runtime/debug"
	"syscall"

	"github.com/prometheus/procfs"
)

// idleGCPercent is how much garbage may pile up before it is collected, as a percentage of the memory in use.
const idleGCPercent = 10

// settle releases the memory that only the last work needed. A node exists for its services, so a process that waits
// for years next to them should be small.
//
// It releases garbage, and pages of the program itself. The initialisation has touched nearly all of these pages, and
// an idle process needs a third of them. This loses nothing, because they are loaded from the file again when they are
// needed.
//
// From then on, garbage is collected earlier. This costs next to nothing while idle, but would slow down a start.
func settle() error {
	debug.SetGCPercent(idleGCPercent)
	debug.FreeOSMemory()

	self, err := procfs.Self()
	if err != nil {
		return fmt.Errorf("find the process: %w", err)
	}
	maps, err := self.ProcMaps()
	if err != nil {
		return fmt.Errorf("read the program's mappings: %w", err)
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the program: %w", err)
	}

	for _, m := range maps {
		if !isReadOnly(m, program) {
			continue
		}
		if _, _, errno := syscall.Syscall(syscall.SYS_MADVISE, m.StartAddr, m.EndAddr-m.StartAddr, syscall.MADV_DONTNEED); errno != 0 {
			return fmt.Errorf("free the program's pages: %w", errno)
		}
	}
	return nil
}

// unsettle lets a process work at full speed until it settles again.
func unsettle() { debug.SetGCPercent(100) }

// isReadOnly reports whether a mapping is of the file, and no process can have written to it.
func isReadOnly(m *procfs.ProcMap, file string) bool {
	return m.Pathname == file && m.Perms.Read && m.Perms.Private && !m.Perms.Write
}
