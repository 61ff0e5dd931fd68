package usage

import (
	"io/fs"
	"strconv"
	"strings"
	"syscall"
)

// MissesSignal reports whether the container of a unit has one process, which would end at a signal anywhere else. The
// kernel drops such a signal for the first process of a container.
func MissesSignal(root fs.FS, unit string, signal syscall.Signal) bool {
	var inside []string
	for _, id := range Processes(root, unit) {
		status, _ := fs.ReadFile(root, "proc/"+id+"/status") // it may have ended
		if len(statusValues(string(status), "NSpid")) > 1 {
			inside = append(inside, string(status))
		}
	}
	if len(inside) != 1 {
		return false
	}
	for _, set := range []string{"SigCgt", "SigBlk", "SigIgn"} {
		mask, err := strconv.ParseUint(strings.Join(statusValues(inside[0], set), ""), 16, 64)
		if err != nil || mask&(1<<(signal-1)) != 0 {
			return false
		}
	}
	return true
}

// statusValues returns the words of a line in /proc/PID/status.
func statusValues(status, name string) []string {
	_, rest, _ := strings.Cut(status, "\n"+name+":")
	line, _, _ := strings.Cut(rest, "\n")
	return strings.Fields(line)
}
