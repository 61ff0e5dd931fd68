package daemon

import (
	"fmt"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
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
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return fmt.Errorf("read the program's mappings: %w", err)
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the program: %w", err)
	}
	for _, m := range readOnly(string(maps), program) {
		if _, _, errno := syscall.Syscall(syscall.SYS_MADVISE, m.start, m.end-m.start, syscall.MADV_DONTNEED); errno != 0 {
			return fmt.Errorf("free the program's pages: %w", errno)
		}
	}
	return nil
}

// unsettle lets a process work at full speed until it settles again.
func unsettle() { debug.SetGCPercent(100) }

// mapping is a range of addresses.
type mapping struct{ start, end uintptr }

// readOnly returns the mappings of file that no process can have written to. maps has the format of /proc/PID/maps.
func readOnly(maps, file string) []mapping {
	var out []mapping
	for line := range strings.Lines(maps) {
		f := strings.Fields(line)
		if len(f) < 6 || f[5] != file || (f[1] != "r-xp" && f[1] != "r--p") {
			continue
		}
		from, to, _ := strings.Cut(f[0], "-")
		start, err1 := strconv.ParseUint(from, 16, 64)
		end, err2 := strconv.ParseUint(to, 16, 64)
		if err1 == nil && err2 == nil && start < end {
			out = append(out, mapping{uintptr(start), uintptr(end)})
		}
	}
	return out
}
