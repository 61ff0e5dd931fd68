// Package preflight tries what devctl needs from a machine: containers that work, and packets to the other nodes.
// It only needs a shell, systemd and podman, so it also runs before devctl is installed.
package preflight

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/units"
)

// Shell runs a script as root on a machine, and returns its output. The script stops at its first error.
type Shell func(ctx context.Context, script string, args ...string) (string, error)

var (
	//go:embed container.sh
	containerScript string
	//go:embed inside.sh
	insideScript string
	//go:embed links.sh
	linksScript string
)

// The limits that containerScript sets, as the container must see them.
const (
	wantMemory = "268435456"
	wantCPU    = "100000 100000"
)

// podmanConfig stands in for the node's own on a server without devctl.
const podmanConfig = `[containers]
pids_limit = 0
[network]
network_backend = "netavark"
default_subnet = "` + units.BridgeNetwork + `"
[engine]
runtime = "crun"
events_logger = "none"`

// Container runs a container with the options of devctl's own ones, and the network and limits of a service.
// It reports whether programs see their limits, which needs cgroup v2. Its error names each cause.
func Container(ctx context.Context, run Shell) (seesLimits bool, err error) {
	args := slices.Concat([]string{insideScript, api.NodeEnvFile, podmanConfig, units.Runtime, units.NetworkHook}, units.Confinement())
	output, err := run(ctx, containerScript, args...)
	if err != nil {
		return false, fmt.Errorf("try a container: %w", err)
	}
	r := parse(output)
	return r.hasCgroups2, r.check()
}

// result is what containerScript has found.
type result struct {
	started, signal, reload, network, hasCgroups2 bool

	profile     string   // of AppArmor
	memory, cpu string   // as in the files of a cgroup
	messages    []string // of podman and the programs
}

func parse(output string) (r result) {
	for line := range strings.Lines(output) {
		line = strings.TrimSpace(line)
		switch key, value, _ := strings.Cut(line, "="); key {
		case "started":
			r.started = true
		case "signal":
			r.signal = true
		case "reload":
			r.reload = true
		case "network":
			r.network = true
		case "cgroups":
			r.hasCgroups2 = true
		case "profile":
			r.profile = value
		case "memory":
			r.memory = value
		case "cpu":
			r.cpu = value
		default:
			r.messages = append(r.messages, line)
		}
	}
	return r
}

func (r result) check() error {
	if !r.started {
		return fmt.Errorf("podman cannot start a container%s", r.quote("Error", "Failed", "error"))
	}
	var problems []string
	if !r.signal || !r.reload {
		problems = append(problems, "signals do not reach the programs in a container, so databases would hang: "+r.blameSignals())
	}
	if !r.network {
		problems = append(problems, "a container does not answer at its published port"+r.quote("Failed", "connect")+
			"; look for a firewall that drops packets to "+units.ContainerNetwork+" with `nft list ruleset`")
	}
	if r.hasCgroups2 && (r.memory != wantMemory || r.cpu != wantCPU) {
		problems = append(problems, fmt.Sprintf("a container does not see its limits (memory %q, processor %q): "+
			"enable the kernel's cgroup controllers memory and cpu", r.memory, r.cpu))
	}
	if len(problems) == 0 {
		return nil
	}
	return errors.New(strings.Join(problems, "; "))
}

func (r result) blameSignals() string {
	if r.profile == "" {
		return "`journalctl --dmesg` may show what denies them"
	}
	return fmt.Sprintf("AppArmor gives it the profile %q, and `journalctl --dmesg --grep DENIED` shows the denials", r.profile)
}

// quote returns the first message with one of the words after a colon, or nothing.
func (r result) quote(words ...string) string {
	for _, word := range words {
		if i := slices.IndexFunc(r.messages, func(line string) bool { return strings.Contains(line, word) }); i >= 0 {
			return ": " + r.messages[i]
		}
	}
	return ""
}

// linkSeconds allows for three handshakes of WireGuard, which repeats a lost one after five seconds.
const linkSeconds = 12

// Silent returns those addresses of main nodes from which the machine gets no packet back. It tries etcd's port for clients,
// because every firewall opens that to all roles.
func Silent(ctx context.Context, run Shell, addresses []string) ([]string, error) {
	return silent(ctx, run, linkSeconds, api.EtcdClientPort, addresses)
}

func silent(ctx context.Context, run Shell, seconds, port int, addresses []string) ([]string, error) {
	if len(addresses) == 0 {
		return nil, nil
	}
	output, err := run(ctx, linksScript, append([]string{strconv.Itoa(seconds), strconv.Itoa(port)}, addresses...)...)
	if err != nil {
		return nil, fmt.Errorf("try the links to the other nodes: %w", err)
	}
	return strings.Fields(output), nil
}
