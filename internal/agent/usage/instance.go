package usage

import (
	"io/fs"
	"path"
	"strings"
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

// OutOfMemory reports whether the kernel has killed a process of an instance or a run, because it lacked memory.
func OutOfMemory(root fs.FS, unit string) bool {
	r := newReader(root)
	file := "memory.events"
	if r.memory == memoryV1 {
		file = "memory.oom_control"
	}
	for _, group := range groupsOf(root, r.memory, unit) {
		if kills, _ := r.number(path.Join(group, file), "oom_kill"); kills > 0 {
			return true
		}
	}
	return false
}

// groupsOf returns the cgroup of an instance or a run, if it exists. Some services have their own slice.
func groupsOf(root fs.FS, tree, unit string) []string {
	slice := path.Join(cgroups, tree, "app.slice")
	direct, _ := fs.Glob(root, path.Join(slice, unit)) // only a wrong pattern fails
	nested, _ := fs.Glob(root, path.Join(slice, "*.slice", unit))
	return append(direct, nested...)
}
