package host

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"devctl/internal/base/bytesize"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/ops"
)

const (
	memoryPerNode         = 160 << 20 // for systemd, the agent, podman and one service
	capabilitySysResource = 24
	capabilitySysAdmin    = 21
	capabilityNetAdmin    = 12
)

// nodeChecks returns the checks for running nodes on the machine of the Docker engine.
func nodeChecks(nodes int) []Check {
	var once sync.Once
	var kernel localcloud.Kernel
	var err error
	check := func(name string, judge func(localcloud.Kernel) Finding) Check {
		return Check{name, func(ctx context.Context) Finding {
			once.Do(func() { kernel, err = localcloud.ReadKernel(ctx) })
			if err != nil {
				return Warn("unknown until Docker works", "")
			}
			return judge(kernel)
		}}
	}
	return []Check{
		check("memory", func(k localcloud.Kernel) Finding { return checkMemory(k, nodes) }),
		check("cgroups", checkCgroups),
		check("capabilities", checkCapabilities),
		check("apparmor", checkAppArmor),
	}
}

func checkMemory(k localcloud.Kernel, nodes int) Finding {
	memory, what := k.Memory, "in all"
	if kib, err := strconv.ParseInt(field(k.Meminfo, "MemAvailable"), 10, 64); err == nil {
		memory, what = kib<<10, "available"
	}
	fix := "stop other programs"
	if !k.Own {
		what, fix = what+" on Docker's machine", "give Docker more memory"
	}
	need := int64(nodes) * memoryPerNode
	detail := fmt.Sprintf("%s %s, %s about %s",
		bytesize.Rounded(int64(memory)), what, ops.Count(nodes, "node takes", "nodes take"), bytesize.Rounded(need))
	if memory < need {
		return Warn(detail, fix+", or lower nodes.worker and nodes.data in the spec")
	}
	return OK(detail)
}

func checkCgroups(k localcloud.Kernel) Finding {
	switch k.Cgroups {
	case "2":
		return OK("version 2")
	case "1":
		return OK("version 1: containers on nodes are not limited by cgroups")
	}
	return Fail("Docker reports no cgroups", "mount them on its machine (package cgroupfs-mount, or boot with systemd)")
}

func checkCapabilities(k localcloud.Kernel) Finding {
	set, err := strconv.ParseUint(field(k.Status, "CapBnd"), 16, 64)
	if err != nil {
		return OK("unknown until the first `devctl up`")
	}
	has := func(bit int) bool { return set&(1<<bit) != 0 }
	switch {
	case !has(capabilitySysAdmin) || !has(capabilityNetAdmin):
		// On this machine, that is the set of this process. Docker's daemon may have more capabilities.
		return Warn("CAP_SYS_ADMIN or CAP_NET_ADMIN is missing here; Docker must give nodes both", "if nodes do not boot, run dockerd outside this container, or give the container these capabilities")
	case !has(capabilitySysResource):
		return OK("CAP_SYS_RESOURCE is missing here: nodes run without it")
	}
	return OK("nodes have all they need")
}

// field returns the first word after "name:" in a file of /proc, or "".
func field(text, name string) string {
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 1 && words[0] == name+":" {
			return words[1]
		}
	}
	return ""
}
