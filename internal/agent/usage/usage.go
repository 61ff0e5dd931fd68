// Package usage reads how much processor time and memory a node and its units use, from cgroups of version 1 or 2.
package usage

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
)

const cgroups = "sys/fs/cgroup"

// Read returns the counters of the node with this root folder. In a container, the top cgroup only has the container's processes.
func Read(root fs.FS) (api.NodeUsage, error) {
	r := newReader(root)
	node, err := r.group("")
	uptime, clockErr := r.number("proc/uptime", "")
	if err := errors.Join(err, clockErr); err != nil {
		return api.NodeUsage{}, fmt.Errorf("read the node's use: %w", err)
	}
	total, _ := r.number("proc/meminfo", "MemTotal:")
	if node.Memory == 0 { // the top cgroup of a real machine has no counter in version 2
		available, _ := r.number("proc/meminfo", "MemAvailable:")
		node.Memory = int64(total-available) << 10
	}
	out := api.NodeUsage{
		Usage: node, Uptime: time.Duration(uptime * float64(time.Second)), Processors: runtime.NumCPU(),
		Units: map[string]api.Usage{}, Commands: r.commands(), MemorySize: int64(total) << 10,
	}
	r.addUnits(out.Units, "")
	return out, nil
}

// The trees of version 1.
const cpuV1, memoryV1 = "cpuacct", "memory"

type reader struct {
	root        fs.FS
	cpu, memory string // the trees with their counters, below cgroups
}

// newReader prefers version 2 where a host has both. If cpuacct is not mounted together with cpu, systemd puts no units there.
func newReader(root fs.FS) reader {
	for _, r := range []reader{{root, "", ""}, {root, "unified", memoryV1}} {
		if _, err := fs.Stat(root, path.Join(cgroups, r.cpu, "cpu.stat")); err == nil {
			return r
		}
	}
	return reader{root, cpuV1, memoryV1}
}

// addUnits adds the services in a slice. It leaves out those that end meanwhile.
func (r reader) addUnits(to map[string]api.Usage, slice string) {
	entries, _ := fs.ReadDir(r.root, path.Join(cgroups, r.cpu, slice))
	for _, e := range entries {
		switch group := path.Join(slice, e.Name()); path.Ext(group) {
		case ".slice":
			r.addUnits(to, group)
		case ".service":
			if u, err := r.group(group); err == nil {
				to[e.Name()] = u
			}
		}
	}
}

// group returns the use of a cgroup. Its memory is 0 if the kernel does not count it.
func (r reader) group(name string) (api.Usage, error) {
	cpuFile := "cpu.stat"
	cpuKey := "usage_usec"
	unit := time.Microsecond
	if r.cpu == cpuV1 {
		cpuFile = "cpuacct.usage"
		cpuKey = ""
		unit = time.Nanosecond
	}
	memoryFile := "memory.current"
	cacheKey := "inactive_file"
	if r.memory == memoryV1 {
		memoryFile = "memory.usage_in_bytes"
		cacheKey = "total_inactive_file"
	}
	cpu, err := r.number(path.Join(cgroups, r.cpu, name, cpuFile), cpuKey)
	memory, _ := r.number(path.Join(cgroups, r.memory, name, memoryFile), "")
	cache, _ := r.number(path.Join(cgroups, r.memory, name, "memory.stat"), cacheKey)
	return api.Usage{CPU: time.Duration(cpu) * unit, Memory: int64(max(0, memory-cache))}, err
}

// number returns the number after a key in a file. Without a key, it returns the first one.
func (r reader) number(file, key string) (float64, error) {
	text, err := fs.ReadFile(r.root, file)
	if err != nil {
		return 0, err
	}
	previous := ""
	for word := range strings.FieldsSeq(string(text)) {
		if previous == key {
			return strconv.ParseFloat(word, 64)
		}
		previous = word
	}
	return 0, fmt.Errorf("/%s has no value %s", file, key)
}

// commands counts the containers of `devctl run`. They have neither a unit nor a cgroup.
func (r reader) commands() (count int) {
	processes, _ := fs.ReadDir(r.root, "proc")
	for _, p := range processes {
		if name, _ := fs.ReadFile(r.root, path.Join("proc", p.Name(), "comm")); string(name) != "podman\n" {
			continue
		}
		line, _ := fs.ReadFile(r.root, path.Join("proc", p.Name(), "cmdline"))
		if slices.ContainsFunc(strings.Split(string(line), "\x00"), namesCommand) {
			count++
		}
	}
	return count
}

// namesCommand reports whether an argument of podman is the name that units.Once gives a container.
func namesCommand(arg string) bool {
	return strings.HasPrefix(arg, "--name="+api.InstancePrefix) && strings.Contains(arg, "_once-")
}
