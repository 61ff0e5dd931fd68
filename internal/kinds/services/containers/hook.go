package containers

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"devctl/internal/kinds/kind"
	"devctl/internal/network/mesh"
	"devctl/units"
)

// attach is podman's hook for every new container. It does what no option in a unit may do, because a new text would
// restart each instance during an upgrade.
func attach(ctx context.Context, c kind.Call) error {
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", os.Getppid()))
	if err != nil {
		return fmt.Errorf("read podman's arguments: %w", err)
	}
	config, err := io.ReadAll(os.Stdin)
	if err != nil {
		return fmt.Errorf("read the container's config: %w", err)
	}

	podman := strings.Split(string(line), "\x00")
	unit, ofService := mesh.UnitOf(podman)
	if ofService {
		if err := createWorkingDir(config); err != nil {
			c.Log.Warn("cannot create the working directory", "error", err) // podman reports it if it matters
		}
	}

	if config, err = withLimits(config, limitsOf(os.DirFS("/"), unit)); err != nil {
		return fmt.Errorf("give the container its limits: %w", err)
	}
	if config, err = withOOMScore(config, ofService); err != nil {
		return fmt.Errorf("give the container its OOM score: %w", err)
	}
	if config, err = mesh.Attach(ctx, units.NetworkSocket, config, podman); err != nil {
		return err
	}

	if _, err := os.Stdout.Write(config); err != nil {
		return fmt.Errorf("write the container's config: %w", err)
	}
	return nil
}

// limits are those of a cgroup. 0 means none.
type limits struct {
	memory        int64 // in bytes
	quota, period int64 // of processor time
}

// limitsOf returns those of the unit that this process runs in. There are none with version 1 of cgroups, and for the
// containers of `devctl run`. These stay in the cgroup that has the limits, so their programs see them.
func limitsOf(root fs.FS, unit string) (l limits) {
	own, _ := fs.ReadFile(root, "proc/self/cgroup")
	group, onlyV2 := strings.CutPrefix(strings.TrimSpace(string(own)), "0::")
	if scope := strings.TrimSuffix(unit, ".service") + ".scope"; strings.Contains(group+"/", "/"+scope+"/") {
		unit = scope // that of a trial
	}
	slice, _, inUnit := strings.Cut(group+"/", "/"+unit+"/")
	if !onlyV2 || !inUnit {
		return l
	}
	scan := func(file string, into ...any) {
		text, _ := fs.ReadFile(root, path.Join("sys/fs/cgroup", slice, unit, file)) // the controller may be off
		_, _ = fmt.Sscan(string(text), into...)                                     // "max" is not a number
	}
	scan("memory.max", &l.memory)
	scan("cpu.max", &l.quota, &l.period)
	return l
}

// withLimits repeats limits in an OCI config. A program only sees its own cgroup, which is below that of its unit.
func withLimits(config []byte, l limits) (_ []byte, err error) {
	if l.memory > 0 {
		config, err = setField(config, l.memory, "linux", "resources", "memory", "limit")
	}
	if l.quota > 0 && err == nil {
		config, err = setField(config, l.quota, "linux", "resources", "cpu", "quota")
	}
	if l.quota > 0 && err == nil {
		config, err = setField(config, l.period, "linux", "resources", "cpu", "period")
	}
	return config, err
}

// maxOOMScore counts like all of a node's memory.
const maxOOMScore = 1000

// withOOMScore makes the processes of services the kernel's first choice when a node has no memory left. The kernel
// compares single processes, so with a lower score, a large database would go before many small workers that leak.
func withOOMScore(config []byte, ofService bool) ([]byte, error) {
	if !ofService {
		return config, nil
	}
	return setField(config, maxOOMScore, "process", "oomScoreAdj")
}

// setField sets a number in nested JSON objects, and keeps all other fields as they are.
func setField(object json.RawMessage, value int64, keys ...string) (json.RawMessage, error) {
	if len(keys) == 0 {
		return json.Marshal(value)
	}
	fields := map[string]json.RawMessage{}
	if len(object) > 0 && string(object) != "null" {
		if err := json.Unmarshal(object, &fields); err != nil {
			return nil, err
		}
	}
	field, err := setField(fields[keys[0]], value, keys[1:]...)
	if err != nil {
		return nil, err
	}
	fields[keys[0]] = field
	return json.Marshal(fields)
}

// createWorkingDir creates that of an OCI config in the container's file system, as Docker does. podman looks for it
// after the hook.
func createWorkingDir(config []byte) error {
	var spec struct {
		Root    struct{ Path string }
		Process struct{ Cwd string }
	}
	if err := json.Unmarshal(config, &spec); err != nil {
		return err
	}
	if !path.IsAbs(spec.Root.Path) {
		return fmt.Errorf("the container's root is %q", spec.Root.Path)
	}
	return mkdirInRoot(spec.Root.Path, spec.Process.Cwd)
}
