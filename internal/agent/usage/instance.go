package usage

import (
	"io/fs"
	"path"
	"strings"
	"syscall"
)

// Processes returns the IDs of the processes of an instance or a run.
func Processes(root fs.FS, unit string) (ids []string) {
	for _, group := range groupsOf(root, newReader(root).cpu, unit) {
		_ = fs.WalkDir(root, group, func(file string, _ fs.DirEntry, _ error) error { // the unit may end meanwhile
			if path.Base(file) == "cgroup.procs" {
				text, _ := fs.ReadFile(root, file)
				ids = append(ids, strings.Fields(string(text))...)
			}
			return nil
		})
	}
	return ids
}

// Kills are the processes of a unit that the kernel has killed since its start, because they lacked memory.
type Kills struct {
	Group uint64 `json:"group"` // identifies its cgroup, which is new at each start
	Count int    `json:"count"`
	// Limit is its memory limit in bytes. It is 0 if the unit has never reached one, so the node had no memory left.
	Limit int64 `json:"limit"`
}

// KillsOf returns the Kills of an instance or a run. They are empty if it does not run.
func KillsOf(root fs.FS, unit string) (kills Kills) {
	r := newReader(root)
	countFile := "memory.events"
	limitFile := "memory.max"
	reachedFile := "memory.events"
	reachedKey := "oom"
	if r.memory == memoryV1 {
		countFile = "memory.oom_control"
		limitFile = "memory.limit_in_bytes"
		reachedFile = "memory.failcnt"
		reachedKey = ""
	}
	for _, group := range groupsOf(root, r.memory, unit) {
		info, err := fs.Stat(root, group)
		if err != nil { // the unit has just ended
			continue
		}
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			kills.Group = stat.Ino
		}
		count, _ := r.number(path.Join(group, countFile), "oom_kill")
		kills.Count = int(count)
		if reached, _ := r.number(path.Join(group, reachedFile), reachedKey); reached > 0 {
			limit, _ := r.number(path.Join(group, limitFile), "")
			kills.Limit = int64(limit)
		}
	}
	return kills
}

// AllKills returns how many processes the kernel has killed for lack of memory, in any cgroup.
func AllKills(root fs.FS) int {
	count, _ := reader{root: root}.number("proc/vmstat", "oom_kill") // each kernel since 4.13 has it
	return int(count)
}

// groupsOf returns the cgroup of an instance or a run, if it exists. Some services have their own slice.
func groupsOf(root fs.FS, tree, unit string) []string {
	slice := path.Join(cgroups, tree, "app.slice")
	direct, _ := fs.Glob(root, path.Join(slice, unit)) // only a wrong pattern fails
	nested, _ := fs.Glob(root, path.Join(slice, "*.slice", unit))
	return append(direct, nested...)
}
