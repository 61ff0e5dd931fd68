package localcloud

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
)

// capabilities are the Linux capabilities by number, with Docker's names.
var capabilities = []string{
	"CHOWN", "DAC_OVERRIDE", "DAC_READ_SEARCH", "FOWNER", "FSETID", "KILL", "SETGID", "SETUID", "SETPCAP",
	"LINUX_IMMUTABLE", "NET_BIND_SERVICE", "NET_BROADCAST", "NET_ADMIN", "NET_RAW", "IPC_LOCK", "IPC_OWNER",
	"SYS_MODULE", "SYS_RAWIO", "SYS_CHROOT", "SYS_PTRACE", "SYS_PACCT", "SYS_ADMIN", "SYS_BOOT", "SYS_NICE",
	"SYS_RESOURCE", "SYS_TIME", "SYS_TTY_CONFIG", "MKNOD", "LEASE", "AUDIT_WRITE", "AUDIT_CONTROL", "SETFCAP",
	"MAC_OVERRIDE", "MAC_ADMIN", "SYSLOG", "WAKE_ALARM", "BLOCK_SUSPEND", "AUDIT_READ", "PERFMON", "BPF",
	"CHECKPOINT_RESTORE",
}

// droppedCapabilities returns the capabilities that a node cannot have. Docker refuses to start a container with a
// capability outside Docker's own bounding set, which --privileged would request.
//
// This process's bounding set is used instead of Docker's, because both run on the same machine. Without /proc, Docker
// runs in its own virtual machine and has all capabilities.
func droppedCapabilities() []string {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return nil
	}
	missing, err := outsideBoundingSet(string(status))
	if err != nil {
		return nil
	}
	return missing
}

// outsideBoundingSet reads /proc/PID/status.
func outsideBoundingSet(status string) ([]string, error) {
	for line := range strings.Lines(status) {
		value, found := strings.CutPrefix(line, "CapBnd:")
		if !found {
			continue
		}
		set, err := strconv.ParseUint(strings.TrimSpace(value), 16, 64)
		if err != nil {
			return nil, fmt.Errorf("parse capability bounding set %q: %w", strings.TrimSpace(value), err)
		}
		var missing []string
		for number, name := range capabilities {
			if set&(1<<number) == 0 {
				missing = append(missing, name)
			}
		}
		return missing, nil
	}
	return nil, fmt.Errorf("no capability bounding set in the process status")
}

// refusedDrop matches Docker's error when it cannot drop a capability. Docker 20.10 does not know newer capabilities.
// Other versions refuse to drop a capability that they do not have.
var refusedDrop = regexp.MustCompile(`invalid CapDrop: .*"CAP_([A-Z_]+)"`)

// createMachine creates a container with the rights of nodeHostConfig and returns its ID. If Docker refuses to drop a
// capability, it retries without that one, because no container can have it.
func (c *Cloud) createMachine(ctx context.Context, machine *container.Config, host *container.HostConfig, attachment *network.NetworkingConfig,
	name string) (id string, err error) {
	c.creating.Lock()
	defer c.creating.Unlock()
	for {
		created, err := c.API.ContainerCreate(ctx, client.ContainerCreateOptions{
			Config:           machine,
			HostConfig:       host,
			NetworkingConfig: attachment,
			Name:             name,
		})
		if err == nil {
			return created.ID, nil
		}
		refused := refusedDrop.FindStringSubmatch(err.Error())
		if refused == nil {
			return "", err
		}
		before := len(host.CapDrop)
		// The client may have added CAP_ to the names.
		host.CapDrop = slices.DeleteFunc(slices.Clone(host.CapDrop), func(name string) bool { return strings.TrimPrefix(name, "CAP_") == refused[1] })
		if len(host.CapDrop) == before {
			return "", err
		}
	}
}
